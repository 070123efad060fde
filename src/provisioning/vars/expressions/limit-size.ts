/** Refuses a text or a list that would be too large, before it is made. */
import { expressionLimits } from "./limits.ts";
import { Fault } from "./value.ts";

export function limitText(chars: number): void {
  if (chars > expressionLimits.outputChars)
    throw new Fault(`the text would have ${chars} characters, more than ${expressionLimits.outputChars}`);
}
export function limitItems(count: number): void {
  if (count > expressionLimits.listItems) throw tooManyItems(count);
}
export const tooManyItems = (count: number): Fault =>
  new Fault(`the list would have ${count} items, more than ${expressionLimits.listItems}`);
