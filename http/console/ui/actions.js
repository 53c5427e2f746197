// What the user has started with a button or a dialog, and how it is canceled.
//
// A request without a signal of its own belongs to the running actions. Canceling aborts these requests and never
// settles them. So an action ends at the request that it waits for, and no error handler of it can send another.
// Therefore an action must not wait for anything else, such as a timer, before a request.

let running = null // the actions that overlap in time are canceled together

// perform runs an action. It resolves to false if the action was canceled.
export async function perform(run) {
  const group = running ??= { actions: 0, requests: 0, wrote: false, controller: new AbortController() }
  const canceled = new Promise(resolve => group.controller.signal.addEventListener('abort', () => resolve(false)))
  const finish = async () => {
    await run()
    return true
  }
  group.actions++
  try {
    return await Promise.race([finish(), canceled])
  } finally {
    if (--group.actions === 0 && running === group) running = null
  }
}

// asPartOfAction calls request(signal) for the running actions, if there are any.
export async function asPartOfAction(request, writes) {
  const group = running
  if (!group) return request()
  const { signal } = group.controller
  group.requests++
  group.wrote ||= writes
  try {
    return await request(signal)
  } finally {
    group.requests--
    if (signal.aborted) await new Promise(() => {})
  }
}

// cancelActions ends the running actions, and reports whether they had already sent a write. Actions that wait for
// no request have done their work, and are left to finish.
export function cancelActions() {
  if (!running?.requests) return false
  const { controller, wrote } = running
  running = null
  controller.abort()
  return wrote
}
