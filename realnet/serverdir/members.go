package serverdir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/hostport"
	"parley/realnet/trust"
)

// rosterName is the file that stores the cluster's members and their addresses. It doesn't exist until those first
// change.
const rosterName = "members.json"

// rosterFile is the JSON form of a membership configuration.
type rosterFile struct {
	Index   raft.Index     `json:"index"`
	Next    raft.ID        `json:"next"`
	Voters  []raft.ID      `json:"voters"`
	Old     []raft.ID      `json:"old_voters,omitempty"`
	Servers []memberRecord `json:"servers"`
	// Listen stores Home.MovedListen, the listen address to use after this server has moved to a new advertised
	// address.
	Listen string `json:"listen,omitempty"`
}

type memberRecord struct {
	ID        raft.ID   `json:"id"`
	Address   string    `json:"address"`
	Key       trust.Key `json:"key"`
	InsteadOf raft.ID   `json:"instead_of,omitempty"`
}

func rosterFileOf(c *raft.Members) rosterFile {
	f := rosterFile{Index: c.Index, Next: c.Next, Voters: c.Voters, Old: c.Old}
	for _, s := range c.Servers {
		f.Servers = append(f.Servers, memberRecord{s.ID, s.Address, trust.Key(s.Key), s.InsteadOf})
	}
	return f
}

func (f *rosterFile) members() *raft.Members {
	c := &raft.Members{Index: f.Index, Next: f.Next, Voters: f.Voters, Old: f.Old}
	for _, s := range f.Servers {
		c.Servers = append(c.Servers,
			raft.Server{ID: s.ID, Address: s.Address, Key: raft.Key(s.Key), InsteadOf: s.InsteadOf})
	}
	return c
}

// WriteRoster saves the members and the value of Home.MovedListen in the data directory dir.
func WriteRoster(d disk.Disk, dir string, c *raft.Members, listen string) error {
	f := rosterFileOf(c)
	f.Listen = listen
	text, _ := json.MarshalIndent(f, "", "  ") // can't fail for this type
	return datadir.ReplaceFileOn(d, filepath.Join(dir, rosterName), append(text, '\n'))
}

func readRoster(d disk.Disk, dir string) (c *raft.Members, listen string, err error) {
	path := filepath.Join(dir, rosterName)
	text, err := disk.ReadFile(d, path, bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	var f rosterFile
	if err = json.Unmarshal(text, &f); err == nil {
		err = f.members().Check()
	}
	if err != nil {
		return nil, "",
			fmt.Errorf("read %s: %w. Remove the file; the server will get the members from its peers, and its own address from --advertise", path, err)
	}
	return f.members(), f.Listen, nil
}

// Configuration returns the members as of when the directory was loaded. In contrast, the Members field lists the
// founders.
func (h *Home) Configuration() *raft.Members {
	if h.roster != nil {
		return h.roster
	}
	return h.firstConfiguration()
}

// firstConfiguration returns the configuration with which this server was founded or joined.
func (h *Home) firstConfiguration() *raft.Members {
	if h.joined != nil {
		return h.joined.members()
	}
	c := raft.Founders(h.Voters())
	for i, m := range h.Members {
		c.Servers[i].Address = m.Address
	}
	return c
}

// HasRosterFile reports whether the members or their addresses had changed when the directory was loaded.
func (h *Home) HasRosterFile() bool { return h.roster != nil }

// Servers returns the members in Configuration.
func (h *Home) Servers() []Member { return ServersOf(h.Configuration()) }

// Address returns a member's address in Configuration, or "" if there is no such member.
func (h *Home) Address(id raft.ID) string { return h.Configuration().Server(id).Address }

// Alone reports whether this server is the only voter.
func (h *Home) Alone() bool { return h.Configuration().IsSoleVoter(h.ID) }

// ListenFor returns the default listen address for the given advertised address. If the server originally listened on
// its advertised address or port, it follows a change of that address or port.
func (h *Home) ListenFor(address string) string {
	first := h.firstConfiguration().Server(h.ID).Address
	host, port, _ := net.SplitHostPort(h.Listen)
	_, firstPort, _ := net.SplitHostPort(first)
	switch _, newPort, _ := net.SplitHostPort(address); {
	case h.MovedListen != "" && address == h.Address(h.ID):
		return h.MovedListen
	case h.Listen == first:
		return address
	case port == firstPort:
		return net.JoinHostPort(host, newPort)
	}
	return h.Listen
}

// MayMoveTo returns an error if this server can't advertise address. It may take another member's address only if
// othersMoved is set, because the stored addresses are then out of date.
func (h *Home) MayMoveTo(address string, othersMoved bool) error {
	for _, m := range h.Servers() {
		if replica.SameAddress(m.Address, address) && !replica.SameAddress(address, h.Address(h.ID)) && !othersMoved {
			return fmt.Errorf("%s is the address of %v, but this server is %v. Pass its own address with --advertise. If %[2]v has moved too, add --peer HOST:PORT with the new address of any member",
				address, m.ID, h.ID)
		}
	}
	return CheckAdvertised(address)
}

// ServersOf returns the IDs and addresses of the servers in a configuration.
func ServersOf(c *raft.Members) (list []Member) {
	for _, s := range c.Servers {
		list = append(list, Member{s.ID, s.Address})
	}
	return list
}

// CheckAdvertised returns an error if address is not a HOST:PORT that other servers could dial.
func CheckAdvertised(address string) error {
	host, port, err := net.SplitHostPort(address)
	switch n, _ := net.LookupPort("tcp", port); {
	case err != nil && strings.Count(address, ":") > 1 && !strings.ContainsAny(address, "[/"):
		return fmt.Errorf("%.80q is not a valid address: put an IPv6 address in brackets, as in [2001:db8::1]:%s",
			address, hostport.DefaultPort)
	case err != nil || len(address) > raft.MaxAddress || strings.ContainsFunc(address, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune("/,#=", r)
	}):
		return fmt.Errorf("%.80q is not a valid address: use HOST:PORT", address)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("%q doesn't identify a machine; use the address at which the other servers reach this one", address)
	case n == 0:
		return fmt.Errorf("%s: %q is not a valid port; use 1 to 65535 (the default is %s)", address, port, hostport.DefaultPort)
	}
	return nil
}
