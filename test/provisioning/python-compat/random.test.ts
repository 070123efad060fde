/** The expected numbers come from Python's random.Random(seed). */
import { expect, test } from "vitest";
import { PythonRandom } from "../../../src/provisioning/python-compat/random.ts";

const limits = [2, 7, 60, 1000, 1e6, 2 ** 31, 1e12];

test.each<[string | number | bigint, readonly number[]]>([
  ["", [1, 4, 13, 397, 906336, 948469839, 377339697177, 131737762]],
  ["a", [1, 4, 4, 623, 629055, 752814243, 652311110379, 32758034]],
  ["web1.example.com", [1, 4, 35, 693, 420996, 1640726774, 743216361472, 483397013]],
  ["é", [1, 0, 11, 313, 122524, 1515258992, 816420201324, 346644219]],
  [0, [1, 6, 56, 430, 42450, 1112038970, 562492388602, 784818589]],
  [1, [0, 4, 54, 821, 800875, 271041745, 129944532028, 645468069]],
  [-7, [1, 1, 25, 666, 50631, 311111475, 591937865764, 154159579]],
  [1099511627779, [0, 0, 35, 853, 99207, 1306272805, 768382512971, 573386513]],
  [1180591620717411303424n, [0, 3, 31, 110, 848505, 120092942, 251924115244, 721763745]],
])(
  "the seed %s gives the same random numbers as in Python, even after more than a thousand draws",
  (seed, drawn) => {
    const random = new PythonRandom(seed);
    const first = limits.map((limit) => random.below(limit));
    for (let left = 1300; left > 0; left--) random.below(5);
    expect([...first, random.below(1e9)]).toEqual(drawn);
  },
);

test("a list is shuffled as in Python", () => {
  const items = Array.from({ length: 12 }, (_, index) => index);
  expect(new PythonRandom("mix").shuffle(items)).toEqual([11, 7, 8, 4, 10, 0, 5, 2, 9, 1, 3, 6]);
  expect(items[0]).toBe(0);
});

test("a shuffle consumes as many random numbers as in Python, so later numbers still match", () => {
  const random = new PythonRandom(1);
  expect(random.shuffle([1, 2, 3])).toEqual([2, 3, 1]);
  expect(Array.from({ length: 1400 }, () => random.below(1000)).slice(-3)).toEqual([71, 730, 273]);
});

test("a random number below a 33-bit limit matches Python's, which draws two 32-bit words for it", () =>
  expect(new PythonRandom(7).below(2 ** 32 + 5)).toBe(647892279));
