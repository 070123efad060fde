import { expect, test } from "vitest";
import {
  chmodDigits,
  formatResultMode,
  isDecimalMode,
  octalDigits,
  parseLsPermissions,
  readMode,
  resolveMode,
} from "../../../../src/provisioning/module-kit/files/file-mode.ts";

test.each([
  ["u+s", 0o755, 0o4755],
  ["g+s", 0o755, 0o2755],
  ["o+s", 0o755, 0o755],
  ["u=rw", 0o7777, 0o3677],
  ["g=r", 0o7777, 0o5747],
  ["o=", 0o7777, 0o6770],
  ["u=rw", 0o701, 0o601],
  ["a+X", 0o602, 0o602],
  ["a+X", 0o601, 0o711],
  ["u+x-w", 0o644, 0o544],
  ["g=u,o=g", 0o610, 0o666],
  ["o=g", 0o751, 0o755],
  ["u=o", 0o705, 0o505],
  ["ug=rw,+x", 0o001, 0o771],
  ["=rw", 0o777, 0o644],
  ["a+X", 0o610, 0o711],
  ["u+t", 0o755, 0o755],
  ["+t", 0o755, 0o1755],
  ["u=rw", 0o1001, 0o1601],
])("the symbolic mode %s resolves as chmod does", (clauses, before, after) => {
  expect(resolveMode({ kind: "symbolic", clauses }, { bits: before, isDirectory: false })).toBe(after);
});

test.each([
  ["-rw-r--r--", 0o644],
  ["-rwsr-x---", 0o4750],
  ["drwxr-Sr--", 0o2744],
  ["drwxrwxrwt", 0o1777],
  ["-rwxr-sr-x", 0o2755],
  ["-rwSrwSrwT+", 0o7666],
])("the ls permission string %s is parsed into mode bits", (letters, bits) => {
  expect(parseLsPermissions(letters)).toBe(bits);
});

test.each([
  [0, true],
  [0o7777, true],
  [0o10000, false],
  [-1, false],
  [1.5, false],
])("only integers from 0 to 0o7777 are valid modes (number: %d, valid: %s)", (value, isMode) => {
  expect("mode" in readMode(value)).toBe(isMode);
});

test("the error for an invalid symbolic mode names the bad clause", () => {
  expect(readMode("u=rw,g=q")).toMatchObject({
    refused: { details: "bad symbolic permission for mode: g=q" },
  });
});

test("mode 644 written as a decimal number is detected, but a number that YAML read as octal is not", () => {
  const numbers = [
    644, 755, 400, 2775, 0o644, 0o755, 0o600, 0o700, 0o777, 0o664, 0o640, 0o444, 467, 746, 300, 64,
  ];
  expect(numbers.filter(isDecimalMode)).toEqual([644, 755, 400, 2775]);
});

test.each<[string, object | undefined]>([
  [" 0o640 ", { kind: "octal", bits: 0o640 }],
  ["0104755", { kind: "octal", bits: 0o4755 }],
  ["0", { kind: "octal", bits: 0 }],
  ["preserve", { kind: "preserve" }],
  ["u=rw,", { kind: "symbolic", clauses: "u=rw" }],
  ["ug+r-w,o=u+Xst,a-x", { kind: "symbolic", clauses: "ug+r-w,o=u+Xst,a-x" }],
  ...["x644", "644x", "648", "00000644", "xu=rw", "u=rw,,g=r", "u=go", "u", ""].map(
    (text): [string, undefined] => [text, undefined],
  ),
])("the string %j is parsed as the mode %j", (text, mode) => {
  const read = readMode(text);
  expect("mode" in read ? read.mode : undefined).toEqual(mode);
});

test("a value that is not a plausible decimal mode is not detected as one", () => {
  expect([6448, 10644, 644.5, "644"].filter(isDecimalMode)).toEqual([]);
});

test("a mode has four digits by default, five for chmod, and always a leading zero in results", () => {
  expect(
    [0o7, 0o4755].flatMap((bits) => [octalDigits(bits), chmodDigits(bits), formatResultMode(bits)]),
  ).toEqual(["0007", "00007", "0007", "4755", "04755", "04755"]);
});
