/** Redacts the user and password of every URL in the text: `zk://…@host:2181/mesos`. Use it on all outgoing text. */
export const hideUrlPasswords = (text: string): string =>
  text.includes("@") ? text.replace(urlLogin, "://…@").replace(/[^\s"']+/g, hideIn) : text;

/**
 * Matches `://user:password@`. The password may contain an apostrophe, which the word-by-word pass would treat as the
 * end of a word.
 */
const urlLogin = /:\/\/[^\s"'/:]*:[^\s"/]*@/g;

/** Such as `nginx:1.28@sha256:…`. */
const pinnedImage = /^[^@]+@sha256:[0-9a-f]{12}[^@]*$/;

function hideIn(word: string): string {
  const end = word.lastIndexOf("@");
  const [before = "", scheme] = /^(?:[\w-]*=)?(\w+:\/\/)?/.exec(word) ?? [];
  const hidden = word.slice(before.length, Math.max(end, 0));
  // Without a scheme, only user:password is secret. Anything else is a name, as in master@10.0.0.1:5050.
  const isLogin = hidden.includes(":") && !pinnedImage.test(word.slice(before.length));
  const isSecret = hidden !== "" && (scheme !== undefined || isLogin);
  return isSecret ? `${before}…${word.slice(end)}` : word;
}
