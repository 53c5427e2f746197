package dns

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

func TestNames(t *testing.T) {
	r := newRig()
	services := []string{
		"orders", "SHOP@@orders", "com.example.Cart", "eu.west@@pay", "Twin", "twin", "orders.SHOP", "orders.shop", "my 订单", "_x._tcp.twin",
		"EU@@cart", "eu", "http.eu", "http.gone",
	}
	serviceAt := map[string]string{}
	for i, service := range services {
		ip := fmt.Sprint("127.0.0.", i+1)
		serviceAt[ip] = service
		r.register(keyOf(service), instance(ip, 80, 1))
	}
	r.register(naming.Key{Namespace: "dev", Group: naming.DefaultGroup, Name: "hidden"}, instance("127.0.0.1", 80, 1))
	for name, want := range map[string]string{
		"orders.nacos.":               "orders",
		"ORDERS.NACOS.":               "orders",
		"orders.default_group.nacos.": "orders",
		"com.example.cart.nacos.":     "com.example.Cart",
		"pay.eu.west.nacos.":          "eu.west@@pay",
		`my\ 订单.nacos.`:               "my 订单",

		"Twin.nacos.":                      "Twin",
		"twin.nacos.":                      "twin",
		"TWIN.nacos.":                      "Twin",
		"orders.SHOP.nacos.":               "SHOP@@orders",
		"orders.Shop.nacos.":               "SHOP@@orders",
		"orders.shop.nacos.":               "orders.shop",
		"orders.SHOP.DEFAULT_GROUP.nacos.": "orders.SHOP",

		"_http._tcp.orders.nacos.":       "orders",
		"_http._TCP.orders.SHOP.nacos.":  "SHOP@@orders",
		"_orders._tcp.nacos.":            "orders",
		"_orders._tcp.SHOP.nacos.":       "SHOP@@orders",
		"_com.example.cart._tcp.nacos.":  "com.example.Cart",
		"_x._tcp.twin.nacos.":            "_x._tcp.twin",
		"_cart._tcp.eu.nacos.":           "EU@@cart",
		"_http._tcp.eu.nacos.":           "eu",
		"_http._tcp.gone.nacos.":         noName,
		"_http._tcp.unknown.nacos.":      noName,
		"_unknown._tcp.nacos.":           noName,
		"_unknown._tcp.shop.nacos.":      noName,
		"_tcp.unknown.nacos.":            noName,
		"http._tcp.orders.nacos.":        noName,
		"_tcp.nacos.":                    noData,
		"_tcp.orders.nacos.":             noData,
		"example.cart._tcp.nacos.":       noData,
		"nacos.":                         noData,
		"shop.nacos.":                    noData,
		"west.nacos.":                    noData,
		"example.cart.nacos.":            noData,
		"pay.nacos.":                     noName,
		"hidden.nacos.":                  noName,
		"a.orders.nacos.":                noName,
		"orders.shop.other.nacos.":       noName, // a search domain must not match
		`orders\.shop.nacos.`:            noName,
		"_nacos-ip-127-0-0-1.nacos.":     "orders",
		"_NACOS-IP-127-0-0-1.nacos.":     "orders",
		"_nacos-ip-127-0-0-256.nacos.":   noName,
		"_nacos-ip-127-0-0-1-2-3.nacos.": noName,

		"ordersnacos.":              "REFUSED",
		`orders\.nacos.`:            "REFUSED",
		"orders.nacos.example.org.": "REFUSED",
		".":                         "REFUSED",
	} {
		got := r.ask(t, name, dns.TypeA)
		if got != want && serviceAt[got] != want {
			t.Errorf("%s: got %s %s, want %s", name, got, serviceAt[got], want)
		}
	}
}

// While services come and go, the index answers as a search of all services would.
func TestNamesFollowTheRegistry(t *testing.T) {
	dotted := func(labels ...string) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(labels), 1, 2), func(all []string) string { return strings.Join(all, ".") })
	}
	label := dotted("a", "A", "b", "g", "G")
	randtest.Check(t, func(t *rapid.T) {
		r := newRig(func(c *Config) { c.DefaultGroup = "g" })
		live := map[naming.Key]bool{}
		namesOf := func(key naming.Key) []string {
			if strings.EqualFold(key.Group, "g") {
				return []string{key.Name + "." + key.Group, key.Name}
			}
			return []string{key.Name + "." + key.Group}
		}
		anyLive := func(t *rapid.T) naming.Key {
			if len(live) == 0 {
				t.Skip()
			}
			return rapid.SampledFrom(slices.SortedFunc(maps.Keys(live), naming.Key.Compare)).Draw(t, "service")
		}
		t.Repeat(map[string]func(*rapid.T){
			"create": func(t *rapid.T) {
				key := naming.Key{Namespace: naming.DefaultNamespace, Group: label.Draw(t, "group"), Name: label.Draw(t, "name")}
				r.setMeta(key, &naming.ServiceMeta{})
				live[key] = true
			},
			"remove": func(t *rapid.T) {
				key := anyLive(t)
				r.setMeta(key, nil)
				delete(live, key)
			},
			"any name": func(t *rapid.T) {
				name := label.Draw(t, "start") + rapid.SampledFrom([]string{"", ".a", ".g", ".b.G"}).Draw(t, "end")
				var matches []naming.Key
				isParent := false
				for key := range live {
					for _, own := range namesOf(key) {
						if strings.EqualFold(own, name) {
							matches = append(matches, key)
						}
						isParent = isParent || strings.HasSuffix(strings.ToLower(own), "."+strings.ToLower(name))
					}
				}
				s, exists := r.zone.resolve(name)
				switch {
				case s == nil && len(matches) > 0, s != nil && !slices.Contains(matches, s.key):
					t.Fatalf("%s is %v, want one of %v", name, s, matches)
				case isParent && !exists:
					t.Fatalf("%s does not exist, but has services below it", name)
				case exists && s == nil && !isParent:
					t.Fatalf("%s exists", name)
				}
			},
			"exact name": func(t *rapid.T) {
				key := anyLive(t)
				name := rapid.SampledFrom(namesOf(key)).Draw(t, "name")
				if name == key.Name && key.Group != "g" {
					t.Skip()
				}
				s, _ := r.zone.resolve(name)
				if s == nil || !slices.Contains(namesOf(s.key), name) {
					t.Fatalf("%s is %v, although %v has that spelling", name, s, key)
				}
				if srv, _ := r.zone.resolve("_http._tcp." + name); srv != s {
					t.Fatalf("%s is %v, but its SRV name is %v", name, s, srv)
				}
				for _, parent, ok := strings.Cut("_"+name+"._tcp", "."); ok; _, parent, ok = strings.Cut(parent, ".") {
					if _, exists := r.zone.resolve(parent); !exists {
						t.Fatalf("%s does not exist, but _%s._tcp does", parent, name)
					}
				}
			},
		})
	})
}

func TestAddressLabels(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{4, 16}).Draw(t, "size")
		addr, _ := netip.AddrFromSlice(rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "address"))
		if got, ok := parseAddressLabel(strings.ToUpper(addressLabel(addr.Unmap()))); !ok || got != addr.Unmap() {
			t.Fatalf("%v is read back as %v", addr, got)
		}
	})
}
