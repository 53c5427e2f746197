// The order of addresses in lists that the server does not page.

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
