/**
 * Pages draw themselves anew all the time: a note comes, a row goes, and under a resting mouse is another button than the one
 * that it was aimed at. A click on a button that came there this very moment was not meant for it, and does nothing.
 */

/** So long a hand takes to hold back a click that it has begun. */
const reactionMs = 500;

export function ignoreClicksOnWhatJustCame(): void {
  let mouse: { readonly x: number; readonly y: number } | undefined;
  let aimedAt: Element | undefined;
  let came: { readonly button: Element; readonly at: number } | undefined;
  const buttonThere = (): Element | undefined =>
    (mouse && document.elementFromPoint(mouse.x, mouse.y)?.closest("button")) ?? undefined;
  const aim = (): void => {
    aimedAt = buttonThere();
  };
  document.addEventListener("pointermove", ({ clientX: x, clientY: y, pointerType }) => {
    mouse = pointerType === "mouse" ? { x, y } : undefined;
    aim();
  });
  // Who scrolls aims anew.
  document.addEventListener("scroll", aim, true);
  new MutationObserver(() => {
    const button = buttonThere();
    if (button !== undefined && button !== aimedAt) came = { button, at: Date.now() };
    aimedAt = button;
  }).observe(document.body, { childList: true, characterData: true, subtree: true });
  window.addEventListener(
    "click",
    (event) => {
      // Keys press what has the focus, wherever that is: their clicks have no count.
      if (event.detail === 0 || came === undefined || Date.now() - came.at >= reactionMs) return;
      if (!event.composedPath().includes(came.button)) return;
      event.preventDefault();
      event.stopImmediatePropagation();
    },
    true,
  );
}
