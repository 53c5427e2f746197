// Package firewall closes TCP ports of this machine, with nft or iptables, as root or by sudo -n. A rule
// has a table or chain of its own, and only rejects or drops: it never admits what another rule would not.
package firewall

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Rule resets the new and the established connections to some ports, over IPv4 and IPv6.
type Rule struct {
	Name  string     // of its table or chain: at most 28 letters, digits and underscores
	Host  netip.Addr // limits it to a local address, if valid
	Ports []Port
}

// Port is closed to all but some addresses.
type Port struct {
	Number int
	Except []netip.Addr
	// Requests are closed to those too. Each is the start of a TCP segment, such as of an HTTP request line.
	Requests []string
}

// Tool is the program that changes the firewall.
type Tool string

// The tools.
const (
	NFT      Tool = "nft"
	IPTables Tool = "iptables"
)

// Find returns a tool with which this user can add a [Rule] and a [Fence]. It tries some that match no packet.
func Find(name string) (Tool, error) {
	name += "_try"
	var errs []error
	for _, t := range []Tool{NFT, IPTables} {
		err := t.Add(Rule{Name: name, Ports: []Port{{Number: 0, Requests: []string{"GET"}}}})
		if err == nil {
			_, err = t.Raise(Fence{Name: name, Except: netip.IPv6Loopback(), Ports: []int{0}}, time.Second)
		}
		removeErr := t.Remove(name)
		if err == nil {
			return t, removeErr
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// Programs returns the paths that sudo must allow, or nil if no tool is installed.
func Programs() (paths []string) {
	if path := locate("nft"); filepath.IsAbs(path) {
		return []string{path}
	}
	for _, f := range families() {
		if path := locate(f.program); filepath.IsAbs(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// Add adds a rule in the place of any with its name. After an error, a part of it may be in effect.
func (t Tool) Add(r Rule) error {
	if t == NFT {
		_, err := run("nft", nftScript(r))
		return err
	}
	if err := t.Remove(r.Name); err != nil {
		return err
	}
	for _, f := range families() {
		for _, args := range iptablesCommands(r, f) {
			if _, err := f.run(args); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove removes a rule or a fence, if it exists.
func (t Tool) Remove(name string) error {
	var errs []error
	for _, command := range t.removal(name, "INPUT", "OUTPUT") {
		_, err := run(command[0], command[1:]...)
		errs = append(errs, err)
	}
	exists, err := t.Has(name)
	if exists {
		return fmt.Errorf("the rule %s still exists: %w", name, errors.Join(errs...))
	}
	return err
}

// Has reports whether anything is left of a rule.
func (t Tool) Has(name string) (bool, error) {
	listings := [][]string{{"nft", "list", "tables"}}
	if t == IPTables {
		listings = nil
		for _, f := range families() {
			listings = append(listings, []string{f.program, "-w", "-S"})
		}
	}
	for _, command := range listings {
		out, err := run(command[0], command[1:]...)
		if err != nil || slices.Contains(strings.Fields(out), name) {
			return err == nil, err
		}
	}
	return false, nil
}

// Intact returns an error unless a rule or a fence is as it was added. A reload of the firewall can remove
// it, or leave its table or chain empty.
func (t Tool) Intact(name string) error {
	flushed := fmt.Errorf("the firewall rule %s was flushed, probably by a reload of the firewall", name)
	if t == NFT {
		out, err := run("nft", "list", "table", "inet", name)
		if err == nil && strings.Contains(out, "dport") {
			return nil
		}
		return errors.Join(flushed, err)
	}
	for _, f := range families() {
		if _, err := f.run("-C INPUT -j " + name); err != nil {
			return errors.Join(flushed, err)
		}
	}
	return nil
}

// AddLine returns shell commands that add a rule unless it exists, for root or a user with sudo.
func (t Tool) AddLine(r Rule) string {
	const sudo = `$([ "$(id -u)" = 0 ] || echo sudo -n) `
	if t == NFT {
		return fmt.Sprintf("%s%s '%s'", sudo, locate("nft"), nftScript(r))
	}
	var lines []string
	for _, f := range families() {
		program := sudo + locate(f.program) + " -w "
		commands := iptablesCommands(r, f)
		for i, command := range commands {
			commands[i] = program + strings.ReplaceAll(command, "|", `\|`)
		}
		lines = append(lines, strings.Join(commands, " && ")) // the first fails if the chain exists
	}
	return strings.Join(lines, "; ")
}

// RemoveLine returns the shell commands with which this user can remove a rule.
func (t Tool) RemoveLine(name string) string {
	var all []string
	for _, command := range t.removal(name, "INPUT") {
		if os.Geteuid() != 0 {
			command = slices.Insert(command, 0, "sudo")
		}
		all = append(all, strings.Join(command, " "))
	}
	return strings.Join(all, "; ")
}

func (t Tool) removal(name string, hooks ...string) (commands [][]string) {
	if t == NFT {
		return [][]string{{"nft", "delete", "table", "inet", name}}
	}
	var actions []string
	for _, hook := range hooks {
		actions = append(actions, "-D "+hook+" -j")
	}
	for _, f := range families() {
		for _, action := range append(actions, "-F", "-X") {
			commands = append(commands, strings.Fields(f.program+" -w "+action+" "+name))
		}
	}
	return commands
}

// nftAddress matches an address, or all if it is invalid.
func nftAddress(field string, ip netip.Addr) string {
	switch {
	case !ip.IsValid():
		return ""
	case ip.Is4():
		return fmt.Sprintf("ip %s %s ", field, ip)
	}
	return fmt.Sprintf("ip6 %s %s ", field, ip)
}

// nftNewTable empties or creates a table. Only a table that exists can be deleted.
func nftNewTable(table string) []string {
	return []string{"add table " + table, "delete table " + table, "add table " + table}
}

// nftScript returns one transaction.
func nftScript(r Rule) string {
	table := "inet " + r.Name
	lines := append(nftNewTable(table), "add chain "+table+" clients { type filter hook input priority 0; }")
	for _, p := range r.Ports {
		rule := fmt.Sprintf("add rule %s clients %stcp dport %d ", table, nftAddress("daddr", r.Host), p.Number)
		for _, request := range p.Requests {
			for _, words := range []int{5, 8} { // the header without and with timestamps
				lines = append(lines, rule+nftPayload(words, request)+"reject with tcp reset")
			}
		}
		for _, ip := range p.Except {
			if !r.Host.IsValid() || r.Host.Is4() == ip.Is4() {
				lines = append(lines, rule+nftAddress("saddr", ip)+"accept") // other tables still apply
			}
		}
		lines = append(lines, rule+"reject with tcp reset")
	}
	return strings.Join(lines, "; ")
}

// nftPayload matches a prefix after a TCP header of some 32-bit words. Old kernels cannot find the payload themselves.
func nftPayload(words int, prefix string) string {
	const maxBytes = 16
	match, offset := fmt.Sprintf("tcp doff %d ", words), 32*words
	for chunk := range slices.Chunk([]byte(prefix), maxBytes) {
		match += fmt.Sprintf("@th,%d,%d 0x%x ", offset, 8*len(chunk), chunk)
		offset += 8 * len(chunk)
	}
	return match
}

// family is a version of IP, with its iptables.
type family struct {
	program string
	has     func(netip.Addr) bool
}

func (f family) run(args string) (string, error) {
	return run(f.program, strings.Fields("-w "+args)...)
}

func families() []family {
	all := []family{{"iptables", netip.Addr.Is4}}
	if addresses, _ := os.ReadFile("/proc/net/if_inet6"); len(addresses) > 0 { // a kernel without IPv6 lacks the file
		all = append(all, family{"ip6tables", netip.Addr.Is6})
	}
	return all
}

func iptablesCommands(r Rule, f family) []string {
	commands := []string{"-N " + r.Name}
	for _, p := range r.Ports {
		rule := fmt.Sprintf("-A %s -p tcp --dport %d ", r.Name, p.Number)
		if f.has(r.Host) {
			rule += fmt.Sprintf("-d %s ", r.Host)
		} else if r.Host.IsValid() {
			continue
		}
		for _, request := range p.Requests {
			const maxHeaders = 100 // of IP and TCP
			commands = append(commands, fmt.Sprintf("%s-m string --algo bm --to %d --hex-string |%x| -j REJECT --reject-with tcp-reset",
				rule, maxHeaders+len(request), request))
		}
		for _, ip := range p.Except {
			if f.has(ip) {
				commands = append(commands, fmt.Sprintf("%s-s %s -j RETURN", rule, ip))
			}
		}
		commands = append(commands, rule+"-j REJECT --reject-with tcp-reset")
	}
	return append(commands, "-I INPUT -j "+r.Name)
}

const commandTimeout = 30 * time.Second

func locate(program string) string {
	for _, dir := range []string{"", "/usr/sbin", "/sbin"} { // which only root's PATH has
		if path, err := exec.LookPath(filepath.Join(dir, program)); err == nil {
			return path
		}
	}
	return program
}

func run(program string, args ...string) (string, error) {
	command := append([]string{locate(program)}, args...)
	if os.Geteuid() != 0 {
		command = append([]string{"sudo", "-n", "-k"}, command...) // a cached password may expire before the rule is removed
	}
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		reason, _, _ := strings.Cut(string(out), "\n")
		return "", fmt.Errorf("%s: %w: %s", program, err, reason)
	}
	return string(out), nil
}
