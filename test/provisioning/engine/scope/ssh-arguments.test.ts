import { expect, test } from "vitest";
import { readSshArguments } from "../../../../src/provisioning/engine/scope/ssh-arguments.ts";

test.each<[string, string, string?]>([
  ["-o ProxyJump=me@bastion:2222", "ProxyJump=me@bastion:2222"],
  ["-oConnectTimeout=30 -o 'IdentitiesOnly yes'", "ConnectTimeout=30\nIdentitiesOnly yes"],
  ["-J b -p2200 -l me -i '~/my key'", 'ProxyJump "b"\nPort "2200"\nUser "me"\nIdentityFile "~/my key"'],
  ['-o ProxyCommand="ssh -W %h:%p -q me@b"', "ProxyCommand=ssh -W %h:%p -q me@b"],
  ["-4AC -tt -vvv", "AddressFamily inet\nForwardAgent yes\nCompression yes"],
  ["-R 3128:proxy:80 -L [::1]:80:h:81", "RemoteForward 3128 proxy:80\nLocalForward [::1]:80 h:81"],
  ["-F /x -o Port=23", "Port=23", "/x"],
  ["", ""],
])('the ssh arguments "%s" are translated to ssh_config lines', (text, lines, configFile) => {
  expect(readSshArguments("ssh_args", text)).toEqual({ from: "ssh_args", text: lines, configFile });
});

test.each([
  ["-o 'Port=1", "a quote is not closed"],
  ["bastion", '"bastion" is not an ssh option'],
  ["-p", "option -p requires a value"],
  ["-W h:1", "-W is not a supported SSH connection option"],
])("the invalid ansible_ssh_args %s are rejected with the reason: %s", (text, state) => {
  expect(() => readSshArguments("ansible_ssh_args", text)).toThrow(state);
});

test.each([
  ["-b v -B v -c v -e v", 'BindAddress "v"\nBindInterface "v"\nCiphers "v"\nEscapeChar "v"'],
  ["-I v -m v -P v -S v -w v", 'PKCS11Provider "v"\nMACs "v"\nTag "v"\nControlPath "v"\nTunnel "v"'],
  ["-6aK -fgkMNnqstTvXxYy", "AddressFamily inet6\nForwardAgent no\nGSSAPIAuthentication yes"],
  ["-Cp 22 -E log", 'Compression yes\nPort "22"\n'],
  ["-D 1080 -L here:80:there:8080", "DynamicForward 1080\nLocalForward here:80 there:8080"],
  ["-L 80:10.0.0.1:81 -R 80:[::1]:81", "LocalForward 80 10.0.0.1:81\nRemoteForward 80 [::1]:81"],
  [String.raw`-i 'a"b\c"d'`, String.raw`IdentityFile "a\"b\\c\"d"`],
])("%s is translated to the equivalent ssh_config lines", (text, lines) => {
  expect(readSshArguments("ssh_args", text).text).toBe(lines);
});

test.each(["-o 'x", "my-host", "-", "-l", "-Z x"])(
  "%s is rejected with the name of the variable that holds it",
  (text) => {
    expect(() => readSshArguments("ansible_ssh_args", text)).toThrow(
      expect.objectContaining({
        code: "bad-ssh-config",
        action: `read ansible_ssh_args "${text}"`,
        why: "this setting must contain ssh command-line options",
        fix: "use -o NAME=VALUE to set an ssh_config option",
      }),
    );
  },
);

test("the same arguments in two variables are each attributed to their own variable", () => {
  expect(["one", "two"].map((from) => readSshArguments(from, "-4").from)).toEqual(["one", "two"]);
  expect(() => readSshArguments("one", "my-host")).toThrow('"my-host" is not an ssh option');
});
