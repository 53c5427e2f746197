// Hash routing: #/page?name=value. The URL holds the view's state, so links can be shared.

// Routes of the Nacos console, mapped to the closest page so that bookmarks keep working.
const formerRoutes = {
  __proto__: null,
  welcome: '', login: '', serviceManagement: 'services', serviceDetail: 'services', subscriberList: 'clients', listeningToQuery: 'clients', configurationManagement: 'configs', clusterManagement: 'nodes',
  namespace: 'namespaces', userManagement: 'users', rolesManagement: 'users', permissionsManagement: 'users',
}

// currentRoute returns the page and query in the URL.
export function currentRoute() {
  const [page, query] = location.hash.replace(/^#\/?/, '').split('?')
  return { page: formerRoutes[page] ?? page, query: Object.fromEntries(new URLSearchParams(query)) }
}

export function link(page, query = {}) {
  const ns = currentRoute().query.ns
  const all = Object.entries({ ns, ...query }).filter(([, v]) => v != null && v !== '')
  return `#/${page}${all.length ? `?${new URLSearchParams(all)}` : ''}`
}

// loginLink returns a link to the login page that returns to the current page afterward.
export const loginLink = () => link('sign-in', { back: location.hash.slice(1) })

// updateQuery changes the current page's query and resets paging, without adding a history entry.
export function updateQuery(change) {
  const { page, query } = currentRoute()
  location.replace(link(page, { ...query, page: '', ...change }))
}

// refresh reloads the current page's data. Call it after a write. It resolves once the page shows the result.
export const refresh = () => new Promise(shown => dispatchEvent(new CustomEvent('refresh', { detail: shown })))
