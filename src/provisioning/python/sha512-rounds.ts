/**
 * SHA-512 (FIPS 180-4) for the 656,000 rounds of one password hash. A call of node:crypto costs several times what its
 * digest does, and JavaScript has no fast numbers of 64 bits: so the work on one block is put together as WebAssembly.
 * All that lies in its memory lies backwards, as WebAssembly reads the lowest byte first and SHA-512 the highest.
 */

/** Node has it, and TypeScript knows it of browsers alone. */
declare const WebAssembly: {
  Module: new (code: Uint8Array) => object;
  Instance: new (
    module: object,
  ) => { exports: { m: { buffer: ArrayBuffer; grow: (pages: number) => void }; f: (at: number) => void } };
};

type Code = readonly number[];
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** LEB128 with a sign, which is also a way to write a number that has none. */
function number(given: number | bigint): Code {
  const value = BigInt(given);
  const low = Number(value & 127n);
  return value >= -64n && value < 64n ? [low] : [low | 128, ...number(value >> 7n)];
}
const sized = (code: Code): Code => [...number(code.length), ...code];
const constant = (value: bigint): Code => [0x42, ...number(value)];
const operation =
  (code: number) =>
  (...operands: readonly Code[]): Code =>
    operands.flatMap((operand, index) => (index === 0 ? operand : [...operand, code]));
const [add, and, xor] = [operation(0x7c), operation(0x83), operation(0x85)];
const shift = (value: Code, bits: bigint): Code => [...value, ...constant(bits), 0x88];
const turns = (value: Code, ...bits: readonly bigint[]): Code =>
  xor(...bits.map((each) => [...value, ...constant(each), 0x8a]));
const get = (local: number): Code => [0x20, local];
const set = (local: number, value: Code): Code => [...value, 0x21, local];
const load = (base: Code, offset: number): Code => [...base, 0x29, 3, ...number(offset)];
const zero: Code = [0x41, 0];

/** The first 64 bits behind the point, of a root of each of the first primes. */
const roots = (count: number, degree: bigint): bigint[] =>
  range(410)
    .filter((each) => each > 1 && range(each).every((by) => by < 2 || each % by !== 0))
    .slice(0, count)
    .map((prime) => {
      let root = 0n;
      for (let bit = 1n << 70n; bit > 0n; bit >>= 1n)
        if ((root | bit) ** degree <= BigInt(prime) << (64n * degree)) root |= bit;
      return BigInt.asIntN(64, root);
    });

/** Local 0 is where the block lies, 1 to 8 are the working variables, 9 to 24 the last words of the schedule. */
function step(constantOfStep: bigint, index: number): Code {
  const place = (letter: number): number => 1 + ((letter + 80 - index) % 8);
  const [a = [], b = [], c = [], d = [], e = [], f = [], g = [], h = []] = range(8).map(place).map(get);
  const word = (back: number): Code => get(9 + ((index - back) % 16));
  const next = (): Code =>
    add(
      word(16),
      xor(turns(word(15), 1n, 8n), shift(word(15), 7n)),
      word(7),
      xor(turns(word(2), 19n, 61n), shift(word(2), 6n)),
    );
  const choice = xor(g, and(e, xor(f, g)));
  const majority = xor(b, and(xor(a, b), xor(b, c)));
  return [
    ...set(9 + (index % 16), index < 16 ? load(get(0), 120 - 8 * index) : next()),
    ...set(place(7), add(h, word(0), constant(constantOfStep), choice, turns(e, 14n, 18n, 41n))),
    ...set(place(3), add(d, h)),
    ...set(place(7), add(h, majority, turns(a, 28n, 34n, 39n))),
  ];
}

/** It has a memory `m`, whose first 64 bytes are the state, and `f`, which works a block into these. */
function compile(): object {
  const kept = (letter: number): number => 56 - 8 * letter;
  const body = [
    [1, 24, 0x7e],
    ...range(8).map((letter) => set(1 + letter, load(zero, kept(letter)))),
    ...roots(80, 3n).map(step),
    ...range(8).map((each) => [...zero, ...add(load(zero, kept(each)), get(1 + each)), 0x37, 3, kept(each)]),
    [0x0b],
  ].flat();
  const sections = {
    type: [1, ...sized([1, 0x60, 1, 0x7f, 0])],
    function: [3, ...sized([1, 0])],
    memory: [5, ...sized([1, 0, 1])],
    export: [7, ...sized([2, 1, 0x6d, 2, 0, 1, 0x66, 0, 0])],
    code: [10, ...sized([1, ...sized(body)])],
  };
  const head = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
  return new WebAssembly.Module(Uint8Array.from([head, ...Object.values(sections)].flat()));
}
let made: { readonly module: object; readonly start: readonly bigint[] } | undefined;

/** What a round digests. The digest of the round before it is written into it `at` this place. */
export interface RoundInput {
  readonly bytes: Buffer;
  readonly at: number;
}

function padded(bytes: Buffer): Buffer {
  const whole = Buffer.alloc(Math.ceil((bytes.length + 17) / 128) * 128);
  whole.set(bytes);
  whole[bytes.length] = 0x80;
  whole.writeUInt32BE(bytes.length * 8, whole.length - 4);
  return whole;
}

/** The inputs are taken in turn, again and again. */
export function sha512Rounds(first: Buffer, inputs: readonly RoundInput[], rounds: number): Buffer {
  made ??= { module: compile(), start: roots(8, 2n).reverse() };
  const { m: memory, f: workIn } = new WebAssembly.Instance(made.module).exports;
  const texts = inputs.map(({ bytes, at }) => ({ text: padded(bytes).reverse(), at }));
  memory.grow(Math.ceil(texts.reduce((sum, { text }) => sum + text.length, 0) / 65_536));
  const all = Buffer.from(memory.buffer);
  all.set(first.toReversed());
  for (const [index, word] of made.start.entries()) all.writeBigInt64LE(word, 64 + 8 * index);
  let end = 128;
  const places = texts.map(({ text, at }) => {
    const from = end;
    all.set(text, from);
    end += text.length;
    return { from, to: end, digest: end - at - 64 };
  });
  for (let left = rounds; left > 0; left -= places.length)
    for (const { from, to, digest } of places.slice(0, left)) {
      all.copyWithin(digest, 0, 64);
      all.copyWithin(0, 64, 128);
      for (let block = to - 128; block >= from; block -= 128) workIn(block);
    }
  return Buffer.from(all.subarray(0, 64)).reverse();
}
