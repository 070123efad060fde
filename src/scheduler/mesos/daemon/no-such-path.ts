/**
 * A format: the console tells by it that an instance has no folder. It stands alone so that the tests of the pages, which
 * know nothing of Node, can import it.
 */
export const noSuchPath = "Failed to find the path";
