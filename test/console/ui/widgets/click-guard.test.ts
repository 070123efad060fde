// @vitest-environment happy-dom
import { expect, onTestFinished, test, vi } from "vitest";
import { installClickGuard } from "../../../../src/console/ui/widgets/click-guard.ts";

test("a button that just moved under the mouse can be pressed by keyboard at once, but clicked only after a delay", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  document.body.innerHTML = "<button>mine</button><button>other</button>";
  const pressed: string[] = [];
  for (const button of document.querySelectorAll("button"))
    button.onclick = () => pressed.push(button.innerHTML);
  const first = () => document.querySelector("button");
  document.elementFromPoint = first;
  const click = (detail: number) =>
    first()?.dispatchEvent(new MouseEvent("click", { bubbles: true, detail }));
  const drawn = (change: () => void): Promise<unknown> =>
    new Promise((resolve) => {
      new MutationObserver(resolve).observe(document.body, { childList: true });
      change();
    });
  installClickGuard();
  document.dispatchEvent(new PointerEvent("pointermove", { pointerType: "mouse" }));

  await drawn(() => document.body.append("what moves nothing"));
  click(1);
  await drawn(() => first()?.remove());
  click(1);
  expect(pressed).toEqual(["mine"]);
  click(0);
  vi.advanceTimersByTime(500);
  click(1);
  expect(pressed).toEqual(["mine", "other", "other"]);
});

/** Puts two buttons on a new page, with the mouse over the first. */
function twoButtons(pointerType = "mouse") {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  document.body.replaceWith(document.createElement("body"));
  document.body.innerHTML = "<p><button>mine</button><button>other</button><i>9 s</i></p>";
  const [mine, other] = [...document.querySelectorAll("button")] as [HTMLButtonElement, HTMLButtonElement];
  const under = { button: mine };
  document.elementFromPoint = () => under.button;
  installClickGuard();
  document.dispatchEvent(new PointerEvent("pointermove", { pointerType }));
  const tick = async (): Promise<void> => {
    (document.querySelector("i")?.firstChild as Text).data += "!";
    await new Promise((resolve) => setImmediate(resolve));
  };
  /** Returns whether the button receives the click, and whether the default action runs. */
  const click = (button: HTMLElement): readonly boolean[] => {
    const heard = vi.fn();
    button.onclick = heard;
    const goesOn = button.dispatchEvent(
      new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1 }),
    );
    return [heard.mock.calls.length > 0, goesOn];
  };
  return { mine, other, under, tick, click };
}

test("when growing text pushes a button under the mouse, clicks are blocked only on that button, and only briefly", async () => {
  const { mine, other, under, tick, click } = twoButtons();
  under.button = other;
  await tick();
  expect([click(other), click(mine)]).toEqual([
    [false, false],
    [true, true],
  ]);
  vi.advanceTimersByTime(500);
  await tick();
  expect(click(other)).toEqual([true, true]);
});

test("a new row that pushes a button under the mouse blocks clicks on it", async () => {
  const { other, under, click } = twoButtons();
  under.button = other;
  other.before(document.createElement("hr"));
  await new Promise((resolve) => setImmediate(resolve));
  expect(click(other)).toEqual([false, false]);
});

test("a button that the user scrolled under the mouse can be clicked at once", async () => {
  const { other, under, tick, click } = twoButtons();
  under.button = other;
  other.parentElement?.dispatchEvent(new Event("scroll"));
  await tick();
  expect(click(other)).toEqual([true, true]);
});

test("an element inside a blocked button is blocked too", async () => {
  const { other, tick, click } = twoButtons();
  const word = other.appendChild(document.createElement("b"));
  document.elementFromPoint = () => word;
  await tick();
  expect([click(word), click(other)]).toEqual([
    [false, false],
    [false, false],
  ]);
});

test.each(["touch", "pen"])("a %s pointer does not hover, so its clicks are never blocked", async (kind) => {
  const { other, under, tick, click } = twoButtons(kind);
  under.button = other;
  await tick();
  expect(click(other)).toEqual([true, true]);
});

test("a button that moves under the mouse pointer's last position ignores clicks for half a second", async () => {
  const { mine, other, under, tick, click } = twoButtons();
  document.elementFromPoint = (x, y) => (x === 3 && y === 4 ? under.button : mine);
  document.dispatchEvent(new PointerEvent("pointermove", { pointerType: "mouse", clientX: 3, clientY: 4 }));
  under.button = other;
  await tick();
  vi.advanceTimersByTime(499);
  expect(click(other)).toEqual([false, false]);
});
