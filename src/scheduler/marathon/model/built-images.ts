/** Built images are only in the cluster's own registry, which no backup includes. Deploying again pushes them. */
const failedPull = /Failed to run 'docker pull 127\.0\.0\.1:\d+\/provision\/build:/;

/** True if a task failed because its agent could not pull an image that `provision app deploy` built. */
export const isBuiltImageFailure = (failure: { readonly message: string } | undefined): boolean =>
  failedPull.test(failure?.message ?? "");
