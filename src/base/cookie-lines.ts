/** Several Set-Cookie come in one line, and the commas of their dates do not part them. */
export const cookieLines = (header: string): readonly string[] =>
  header === "" ? [] : header.split(/,(?=\s*[^\s;,=]+=)/);
