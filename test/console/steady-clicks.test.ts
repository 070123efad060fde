// @vitest-environment happy-dom
import { expect, onTestFinished, test, vi } from "vitest";
import { ignoreClicksOnWhatJustCame } from "../../src/console/ui/steady-clicks.ts";

test("a button that has just come under the mouse is pressed by keys, and by the mouse only a moment later", async () => {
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
  ignoreClicksOnWhatJustCame();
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
