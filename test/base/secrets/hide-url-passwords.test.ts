import { expect, test } from "vitest";
import { hideUrlPasswords } from "../../../src/base/secrets/hide-url-passwords.ts";

test.each([
  ["--zk=zk://bob:s3cret@h1:2181,h2:2181/mesos", "--zk=zk://…@h1:2181,h2:2181/mesos"],
  ["'a:s3cret@x'\tb:s3cret@y\nzk://c:s3cret@z", "'…@x'\t…@y\nzk://…@z"],
  ["HTTP_PROXY=s3://s3cret@x a:s3=cret@y", "HTTP_PROXY=s3://…@x …@y"],
  ["zk://s3cret@h1:2181", "zk://…@h1:2181"],
  ["fetch 'http://ann:it's@s3cret@h1/a'", "fetch 'http://…@h1/a'"],
  ["bob:s3cret@h1:2181", "…@h1:2181"],
  ["bob:s3cret@host/web:1@sha256:0123456789ab", "…@sha256:0123456789ab"],
  ["zk://bob:s3@c/ret@h1", "zk://…@h1"],
  ["http://a:s3cret@m1:8080/v2/apps: connect ECONNREFUSED", "http://…@m1:8080/v2/apps: connect ECONNREFUSED"],
  ['{"A":"http://a:s3cret@x","B":"b:s3cret@y"}', '{"A":"http://…@x","B":"…@y"}'],
  ["http://x:1 and ftp://a:s3cret@y", "http://x:1 and ftp://…@y"],
])("credentials in a URL are replaced with an ellipsis (%s becomes %s)", (text, shown) => {
  expect(hideUrlPasswords(text)).toBe(shown);
});

test.each([
  "zk://h1:2181/mesos",
  "leader master@10.0.0.1:5050",
  "slave(1)@10.0.0.1:5051",
  "a: b@c",
  `registry:5000/web:1@sha256:${"0".repeat(64)}`,
  "zk://@h1",
  "@",
  "",
])("%j has no password and is left unchanged", (text) => {
  expect(hideUrlPasswords(text)).toBe(text);
});
