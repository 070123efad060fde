/**
 * Lossless conversion between a host's bytes, such as POSIX paths, and UTF-16 strings. A byte that is not valid UTF-8
 * becomes a lone surrogate in U+DC80…U+DCFF (Python's surrogateescape) and encodes back to the same byte.
 */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function decodeHostText(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    return decodeEscaped(bytes);
  }
}

export function encodeHostText(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text, "utf8");
  const bytes = Buffer.alloc(Buffer.byteLength(text));
  let end = 0;
  let from = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0xdc80 || unit > 0xdcff || isPaired(text, i)) continue;
    if (from < i) end += bytes.write(text.slice(from, i), end);
    bytes[end++] = unit - 0xdc00;
    from = i + 1;
  }
  end += bytes.write(text.slice(from), end);
  return bytes.subarray(0, end);
}

const isPaired = (text: string, i: number): boolean => {
  const before = text.charCodeAt(i - 1);
  return before >= 0xd800 && before <= 0xdbff;
};

/**
 * Decodes bytes that contain invalid UTF-8. Uses one pass and one buffer, because a command may print 64 MiB of binary
 * data.
 */
function decodeEscaped(bytes: Uint8Array): string {
  const units = Buffer.allocUnsafe(2 * bytes.length);
  let end = 0;
  const put = (unit: number): void => {
    units[end++] = unit & 0xff;
    units[end++] = unit >> 8;
  };
  for (let at = 0; at < bytes.length;) {
    const code = characterAt(bytes, at);
    if (code === undefined) put(0xdc00 + (bytes[at] ?? 0));
    else if (code < 0x10000) put(code);
    else {
      put(0xd800 + ((code - 0x10000) >> 10));
      put(0xdc00 + (code & 0x3ff));
    }
    at += code === undefined ? 1 : lengthOf(code);
  }
  return units.toString("utf16le", 0, end);
}

const lengthOf = (code: number): number => (code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4);

function characterAt(bytes: Uint8Array, at: number): number | undefined {
  const first = bytes[at] ?? 0;
  if (first < 0x80) return first;
  if (first < 0xc2 || first > 0xf4) return undefined;
  const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  let code = first & (0x7f >> length);
  for (let next = at + 1; next < at + length; next++) {
    const byte = bytes[next] ?? 0;
    if ((byte & 0xc0) !== 0x80) return undefined;
    code = (code << 6) | (byte & 0x3f);
  }
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  return lengthOf(code) === length && code <= 0x10ffff && !isSurrogate ? code : undefined;
}
