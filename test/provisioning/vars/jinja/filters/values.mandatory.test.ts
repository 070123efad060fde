import { expect, test } from "vitest";
import { contextOf, renderFile } from "../../contexts.ts";

const templates = { password: "{{ gone | mandatory('give it') }}", login: "ann:{{ password }}" };

test.each([
  "password | default('')",
  "login | d('')",
  "password is defined",
  "password is undefined",
  "lookup('vars', 'password') | default('')",
  "lookup('vars', 'password', default='')",
])(
  "the expression %s still fails if the variable's own template uses the mandatory filter on an undefined value",
  (expression) => {
    expect(() => renderFile(`{{ ${expression} }}`, contextOf({ templates }))).toThrow("give it");
  },
);
