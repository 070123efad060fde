import { expect, test } from "vitest";
import { logLimitsOf } from "../../../../../src/scheduler/mesos/agent/sandbox/logger-module.ts";

const logger = "org_apache_mesos_LogrotateContainerLogger";
const modulesOf = (name: string, parameters: Record<string, string>): string =>
  JSON.stringify({
    libraries: [
      {
        file: "/usr/lib/liblogrotate_container_logger.so",
        modules: [{ name, parameters: Object.entries(parameters).map(([key, value]) => ({ key, value })) }],
      },
    ],
  });

test("the logger module sets the maximum log size and the number of rotated files", () => {
  const modules = modulesOf(logger, {
    max_stdout_size: "2MB",
    logrotate_stdout_options: "compress\n  rotate 9\n",
    launcher_dir: "/usr/libexec/mesos",
  });
  expect(logLimitsOf(modules, logger)).toEqual({
    stdout: { maxBytes: 2_097_152, olderFiles: 9 },
    stderr: { maxBytes: 10_485_760, olderFiles: 4 },
  });
  expect(logLimitsOf(undefined, undefined).stdout.maxBytes).toBe(10_485_760);
});

test.each([
  [
    "a module that is not built in",
    modulesOf("com_example_Auth", {}),
    logger,
    '"com_example_Auth" is not built in',
  ],
  ["a logger that is not built in", undefined, "com_example_Logger", '"com_example_Logger" is not built in'],
  ["no JSON", "/etc/mesos.json", logger, "expected a JSON object"],
  ["an invalid size", modulesOf(logger, { max_stderr_size: "10" }), logger, /max_stderr_size.*"10"/],
])("the logger configuration is rejected for %s", (_what, modules, name, state) => {
  expect(() => logLimitsOf(modules, name)).toThrow(state);
});

test("log limits are read from every module of every library in --modules, and a module needs no parameters", () => {
  const parameters = [{ key: "max_stderr_size", value: "8KB" }];
  const beside = (name: string) =>
    logLimitsOf(
      JSON.stringify({
        libraries: [{ modules: [{ name: logger }] }, { modules: [{ name: logger }, { name, parameters }] }],
      }),
      undefined,
    );
  expect(beside(logger).stderr.maxBytes).toBe(8_192);
  expect(() => beside("other")).toThrow(
    expect.objectContaining({ code: "bad-flag", obstacle: { flag: "modules" } }),
  );
});

test("the minimum log size is 4KB", () => {
  const bytesOf = (max_stdout_size: string) =>
    logLimitsOf(modulesOf(logger, { max_stdout_size }), logger).stdout.maxBytes;
  expect(bytesOf("4KB")).toBe(4_096);
  expect(() => bytesOf("4095B")).toThrow("at least 4KB");
});

test.each([
  ["4096B", 2 ** 12],
  ["3GB", 3 * 2 ** 30],
  ["1TB", 2 ** 40],
  ["123456789B", 123_456_789],
])("the size %s is %d bytes", (max_stderr_size, bytes) => {
  expect(logLimitsOf(modulesOf(logger, { max_stderr_size }), logger).stderr.maxBytes).toBe(bytes);
});

test.each(["1.5MB", "10MBit", "10mb", "1.50MB", "x10MB", "1234567890B"])(
  "%s is rejected as a size",
  (max_stdout_size) => {
    expect(() => logLimitsOf(modulesOf(logger, { max_stdout_size }), logger)).toThrow(
      expect.objectContaining({ fix: "use a size like 10MB" }),
    );
  },
);

test.each([
  ["rotate  120", 120],
  ["rotate 0", 0],
  ["# rotate 7", 4],
  ["rotate 1234", 4],
  ["rotate7", 4],
  ["rotate 7 \ncompress", 7],
])("the logrotate options %j keep %d older files", (logrotate_stderr_options, count) => {
  expect(logLimitsOf(modulesOf(logger, { logrotate_stderr_options }), logger).stderr.olderFiles).toBe(count);
});
