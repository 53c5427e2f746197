// IP addresses as users type them, and their order in lists that the server does not page.

// hostOf returns an address without its port and its brackets.
export const hostOf = address => /^(?:\[(.*)\](?::\d*)?|([^:]*):\d*)$/.exec(address)?.slice(1).join('') ?? address

// isIP reports whether a text is an IPv4 or IPv6 address. The URL parser also accepts, and rewrites, forms such as 10.1.
export function isIP(text) {
  if (text.includes(':')) return /^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`)
  return /^(\d+\.){3}\d+$/.test(text) && URL.parse(`http://${text}`)?.hostname === text
}

// splitAddresses splits a list at white space, commas and semicolons, including the Chinese ones.
export const splitAddresses = list => list.split(/[\s,;，；、]+/).filter(Boolean)

// sortKey pads the numbers in a host or host:port, so that they compare as text.
function sortKey(address) {
  const isIPv6 = /:.*:/.test(address)
  return address.toLowerCase().replace(isIPv6 ? /[\da-f]+/g : /\d+/g, digits => digits.padStart(5, '0'))
}

// sortedByAddress returns a copy of list in which 10.0.0.2 precedes 10.0.0.10.
export const sortedByAddress = (list, addressOf = item => item) =>
  list
    .map(item => ({ item, key: sortKey(addressOf(item)) }))
    .sort((a, b) => a.key.localeCompare(b.key, 'en'))
    .map(({ item }) => item)
