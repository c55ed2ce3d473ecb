package serverdir

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/pasted"
	"parley/realnet/sqlite"
)

// Birth is what all founders of a cluster agree on before there is a log: who they are, and the
// replicated settings. It is fixed when the first founder's directory is made, and travels to the
// others as a token (Token, ParseToken), which holds the cluster's secret.
type Birth struct {
	Cluster  [16]byte
	Name     string // for people
	Epoch    uint64 // raised when a cluster is restored from a backup
	Secret   []byte // servers prove to each other that they know it
	Members  []Member
	Settings chat.Settings
	Backup   string // restored clusters: the SHA-256 of the backup that all founders begin with
	Level    uint8  // the feature level that comes into force once all founders know it; 0: the first
	TLS      bool   // all founders have keys from the start, so they dial each other with TLS before they know them

	Ancestors []Ancestor // restored clusters: oldest first

	// Chosen names the settings whose initial value is deliberate. Unless they are listed, "registration" requires an
	// invite from other machines, and "backup-every" is daily for a parleyd server on a network.
	Chosen []string
}

// Member is a server and the address at which the others, and clients, reach it.
type Member struct {
	ID      raft.ID
	Address string
}

// Home is what one server's directory says of it.
type Home struct {
	Birth
	ID     raft.ID
	Listen string

	joined      *joinedFile   // nil: it is a founder
	roster      *raft.Members // see Configuration
	MovedListen string        // where it was told to listen when it got its present address; empty: nowhere else
	dir         string        // that it was loaded from; empty: it was not
}

// NewBirth draws a cluster's id and secret.
func NewBirth(name string, members []Member, settings chat.Settings) (Birth, error) {
	b := Birth{Name: name, Epoch: 1, Secret: make([]byte, 32), Members: slices.Clone(members), Settings: settings, Level: chat.NewestLevel, TLS: true}
	rand.Read(b.Cluster[:]) // never fails
	rand.Read(b.Secret)
	slices.SortFunc(b.Members, func(x, y Member) int { return int(x.ID) - int(y.ID) })
	return b, b.check()
}

func (b *Birth) check() error {
	if err := b.Settings.Check(); err != nil {
		return err
	}
	if len(b.Members) == 0 || len(b.Members) > 7 {
		return fmt.Errorf("a cluster must have 1 to 7 members, not %d", len(b.Members))
	}
	addresses := map[string]raft.ID{}
	for i, m := range b.Members {
		if m.ID == 0 || m.ID > 1<<20 || i > 0 && b.Members[i-1].ID >= m.ID {
			return fmt.Errorf("member %d has id %d; ids count from 1 and differ", i+1, m.ID)
		}
		if _, _, err := net.SplitHostPort(m.Address); err != nil {
			return fmt.Errorf("address of n%d: %w", m.ID, err)
		}
		if other, taken := addresses[m.Address]; taken {
			return fmt.Errorf("n%d and n%d both have address %s", other, m.ID, m.Address)
		}
		addresses[m.Address] = m.ID
	}
	if len(b.Secret) != 32 {
		return fmt.Errorf("a secret of %d bytes, want 32", len(b.Secret))
	}
	return nil
}

// Address is where a member is reached; empty if there is no such member.
func (b *Birth) Address(id raft.ID) string {
	for _, m := range b.Members {
		if m.ID == id {
			return m.Address
		}
	}
	return ""
}

// Voters are the members' ids, sorted.
func (b *Birth) Voters() []raft.ID {
	var ids []raft.ID
	for _, m := range b.Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// Chain is the seed of the log's hash chain: other clusters, and this one restored, have others.
func (b *Birth) Chain() raft.Chain {
	h := sha256.New()
	fmt.Fprintf(h, "parley chain %d\n", b.Epoch)
	h.Write(b.Cluster[:])
	h.Write([]byte(b.Backup))
	return raft.Chain(h.Sum(nil)[:16])
}

// Seed makes the generator of one life differ from those of all others.
func (h *Home) Seed(boot uint64) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "parley seed %x %d %d", h.Cluster, h.ID, boot))
	return binary.BigEndian.Uint64(sum[:])
}

const tokenPrefix = "parley1-"

// inviteOnlyPrefix is refused by programs that would overlook InviteOnly, and found an open cluster with the token.
const inviteOnlyPrefix = "parley2-"

// teamPrefix is refused by programs that would overlook the settings of level Teams, and begin with other rows.
const teamPrefix = "parley3-"

// upkeepPrefix is the same for the settings of level Upkeep.
const upkeepPrefix = "parley4-"

// continuityPrefix is the same for those of level 9.
const continuityPrefix = "parley5-"

// everydayPrefix is the same for those of level 10.
const everydayPrefix = "parley6-"

// oversightPrefix is the same for those of level 12.
const oversightPrefix = "parley7-"

// previewsPrefix is the same for those of level 14.
const previewsPrefix = "parley8-"

// anyTokenPrefix also matches those of later versions.
var anyTokenPrefix = regexp.MustCompile(`^parley[1-9]\d*-`)

// Token is the birth as one word, to be given to the other founders. Whoever has it can pose as one.
func (b *Birth) Token() string {
	text, _ := json.Marshal(b.file()) // plain data
	sum := sha256.Sum256(text)
	prefix := tokenPrefix
	switch s := b.Settings; {
	case s.LinkPreviews:
		prefix = previewsPrefix
	case s.ContinuousBackup:
		prefix = oversightPrefix
	case s.AdminsAddEmoji:
		prefix = everydayPrefix
	case s.UnconfirmedMaxSec != 0:
		prefix = continuityPrefix
	case s.EditAlways || s.HideNames || s.GuestDailyFiles != 0 || s.RequireProvider || s.SessionIdleSec != 0 || s.SessionMaxSec != 0 || s.RequireFactor:
		prefix = upkeepPrefix
	case s.MinPassword != 0 || s.BackupEverySec != 0 || s.BackupKeep != 0:
		prefix = teamPrefix
	case s.InviteOnly:
		prefix = inviteOnlyPrefix
	}
	return prefix + base64.RawURLEncoding.EncodeToString(append(text, sum[:4]...))
}

// ParseToken reads a token again.
func ParseToken(token string) (Birth, error) {
	rest, ok := strings.CutPrefix(pasted.Token(token), tokenPrefix)
	for _, prefix := range []string{inviteOnlyPrefix, teamPrefix, upkeepPrefix, continuityPrefix, everydayPrefix, oversightPrefix, previewsPrefix} {
		if !ok {
			rest, ok = strings.CutPrefix(rest, prefix)
		}
	}
	if !ok && anyTokenPrefix.MatchString(rest) {
		return Birth{}, errors.New("this program is too old for the cluster token: use the same version as the first server")
	}
	if !ok {
		return Birth{}, fmt.Errorf("invalid cluster token: it must start with %q", tokenPrefix)
	}
	raw, err := base64.RawURLEncoding.DecodeString(rest)
	if err != nil || len(raw) < 4 {
		return Birth{}, errors.New("the cluster token is incomplete or corrupt; copy all of it and try again")
	}
	text, sum := raw[:len(raw)-4], raw[len(raw)-4:]
	if want := sha256.Sum256(text); !bytes.Equal(sum, want[:4]) {
		return Birth{}, errors.New("the cluster token is incomplete or corrupt; copy all of it and try again")
	}
	var f birthFile
	if err := json.Unmarshal(text, &f); err != nil {
		return Birth{}, fmt.Errorf("cluster token: %w", err)
	}
	return f.birth()
}

// homeFile is node.json. The secret is in it, so it is for its owner's eyes only (0600).
type homeFile struct {
	Node   string `json:"node"`
	Listen string `json:"listen"`
	birthFile
	Joined *joinedFile `json:"joined,omitempty"`
}

type birthFile struct {
	Cluster  string            `json:"cluster"`
	Name     string            `json:"name"`
	Epoch    uint64            `json:"epoch"`
	Secret   []byte            `json:"secret"`
	Members  map[string]string `json:"members"`
	Settings chat.Settings     `json:"settings"`
	Backup   string            `json:"backup,omitempty"`
	Level    uint8             `json:"level,omitempty"`
	TLS      bool              `json:"tls,omitempty"`

	Ancestors []Ancestor `json:"ancestors,omitempty"`
	Chosen    []string   `json:"chosen,omitempty"`
}

func (b *Birth) file() birthFile {
	f := birthFile{
		Cluster: hex.EncodeToString(b.Cluster[:]), Name: b.Name, Epoch: b.Epoch, Secret: b.Secret,
		Members: map[string]string{}, Settings: b.Settings, Backup: b.Backup, Level: b.Level, TLS: b.TLS, Ancestors: b.Ancestors,
		Chosen: b.Chosen,
	}
	for _, m := range b.Members {
		f.Members[NodeName(m.ID)] = m.Address
	}
	return f
}

func (f *birthFile) birth() (Birth, error) {
	b := Birth{Name: f.Name, Epoch: f.Epoch, Secret: f.Secret, Settings: f.Settings, Backup: f.Backup, Level: f.Level, TLS: f.TLS, Ancestors: f.Ancestors}
	b.Chosen = f.Chosen
	if n, err := hex.Decode(b.Cluster[:], []byte(f.Cluster)); err != nil || n != len(b.Cluster) || len(f.Cluster) != 32 {
		return Birth{}, fmt.Errorf("cluster id %q: want 32 hexadecimal digits", f.Cluster)
	}
	for name, address := range f.Members {
		id, err := ParseNode(name)
		if err != nil {
			return Birth{}, err
		}
		b.Members = append(b.Members, Member{id, address})
	}
	slices.SortFunc(b.Members, func(x, y Member) int { return int(x.ID) - int(y.ID) })
	return b, b.check()
}

// NodeName is a server's name for people.
func NodeName(id raft.ID) string { return "n" + strconv.FormatUint(uint64(id), 10) }

// ParseNode reads a server's name.
func ParseNode(name string) (raft.ID, error) {
	digits, ok := strings.CutPrefix(name, "n")
	id, err := strconv.ParseUint(digits, 10, 20)
	if !ok || err != nil || id == 0 || NodeName(raft.ID(id)) != name {
		return 0, fmt.Errorf("invalid server name %q; use n1, n2, n3 and so on", name)
	}
	return raft.ID(id), nil
}

const homeName = "node.json"

// LoadHome reads a server's directory.
func LoadHome(dir string) (*Home, error) { return LoadHomeOn(disk.System{}, dir) }

// LoadHomeOn is like LoadHome, but accesses files through d.
func LoadHomeOn(d disk.Disk, dir string) (*Home, error) {
	path := filepath.Join(dir, homeName)
	info, err := d.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		if halfReplaced(dir) {
			return nil, fmt.Errorf("the recovery of %s did not finish. Run it again: parleyd recover --data DIR", dir)
		}
		if _, err := d.Stat(filepath.Join(dir, draftName)); err == nil {
			return nil, fmt.Errorf("the setup of %s did not finish. Run the same parleyd init, join or backup restore again", dir)
		}
		return nil, fmt.Errorf("%s is not a Parley data directory. Check --data, or create a cluster with parleyd init --data DIR", dir)
	} else if errors.Is(err, syscall.ENOTDIR) {
		return nil, fmt.Errorf("%s is a file, not a directory", dir)
	} else if err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("%s contains a secret, but other users can access it (mode %o). Restrict it with chmod 600",
			path, info.Mode().Perm())
	}
	text, err := disk.ReadFile(d, path, bounded.Record)
	if err != nil {
		return nil, err
	}
	var f homeFile
	if err := json.Unmarshal(text, &f); err != nil {
		return nil, fmt.Errorf("read %s (it identifies this server and never changes, so any copy of it will do): %w", path, err)
	}
	h := &Home{Listen: f.Listen, joined: f.Joined, dir: dir}
	if h.ID, err = ParseNode(f.Node); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if h.Birth, err = f.birth(); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if h.Address(h.ID) == "" {
		return nil, fmt.Errorf("read %s: %s is not among the members %s", path, f.Node, h.memberList())
	}
	if h.roster, h.MovedListen, err = readRoster(d, dir); err != nil {
		return nil, err
	}
	return h, nil
}

func (b *Birth) memberList() string { return ListMembers(b.Members) }

func ListMembers(members []Member) string {
	var names []string
	for _, m := range members {
		names = append(names, NodeName(m.ID)+"="+m.Address)
	}
	return strings.Join(names, ",")
}

// Identity is what makes a server's store: the same, whoever works it out.
func (h *Home) Identity() sqlite.Identity {
	return sqlite.Identity{
		Cluster: h.Cluster, Node: h.ID, Store: sqlite.FounderStore(h.Cluster, h.ID), Chain: h.Chain(),
	}
}

func createStore(dir string, h *Home) error {
	if h.joined != nil { // it takes a snapshot
		return sqlite.Init(dir, h.Identity(), nil, store.Catalogue())
	}
	if h.Backup != "" { // an empty founder could help others like it to outvote those that remember
		return errors.New("this cluster was restored from a backup, so each of its first servers must be too: parleyd backup restore FILE --name NAME --cluster -")
	}
	return sqlite.Init(dir, h.Identity(), h.Genesis(), store.Catalogue())
}
