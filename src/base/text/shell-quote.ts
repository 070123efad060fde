/** Quotes a value as one word of a POSIX sh command. All shell quoting goes through this function. */
export const shellQuote = (word: string): string =>
  word !== "" && /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** Quotes exactly as Python's shlex.quote does, for words that other programs store or parse. */
export const pythonQuote = (text: string): string => shellQuote(text).replaceAll("'\\''", `'"'"'`);

export const shellQuoteArgv = (argv: readonly string[]): string => argv.map(shellQuote).join(" ");

export const unclosedQuoteFix = "close the quote; to pass a variable to a shell, use {{ name | quote }}";

/**
 * Quotes a name as an argument of provision. Strips leading dashes, because an option such as -e could change how hosts
 * are reached.
 */
export const quoteUntrustedName = (name: string): string => shellQuote(name.replace(/^-+/, ""));
