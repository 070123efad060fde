import { expect, test } from "vitest";
import { howToType } from "../../src/cli/how-to-type.ts";
import { parseOptions } from "../../src/cli/parse-options.ts";
import { connectionOptions, inventoryOptions, variableOptions } from "../../src/cli/run-options.ts";

const specs = [...inventoryOptions, ...variableOptions, ...connectionOptions];

test("commands that doctor prints have its inventories and its way to the hosts, and not its limit", () => {
  const argv = ["-i", "my hosts.ini", "-i", "more.ini", "-l", "m1", "--timeout", "3", "-K", "-u", "ann"];
  const type = howToType(parseOptions(specs, argv));
  expect(type("run", "-l m2")).toBe("provision run -i 'my hosts.ini' -i more.ini -u ann -K -l m2");
  expect(type("doctor")).toBe("provision doctor -i 'my hosts.ini' -i more.ini -u ann -K");
});

test("they have the options of ssh too, by whichever name those were given", () => {
  const type = howToType(parseOptions(specs, ["--ssh-extra-args", "-J gate"]));
  expect(type("doctor")).toBe("provision doctor --ssh-extra-args '-J gate'");
});

test("and its variables and vault passwords", () => {
  const type = howToType(parseOptions(specs, ["-e", "a=b c", "--vault-id", "dev@pass"]));
  expect(type("doctor")).toBe("provision doctor -e 'a=b c' --vault-id dev@pass");
});
