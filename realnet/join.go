package realnet

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/disk"
	"parley/internal/host"
	"parley/realnet/internal/filelock"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/pasted"
	"parley/realnet/internal/transport"
	"parley/realnet/sqlite"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// How a server joins, from both sides. It makes its key, and shows it to a member with the code of a token. The cluster
// gives that key an id, and the same one again if the answer is lost. Only then does the newcomer get the cluster's
// secret.

// JoinToken lets new servers join: addresses and keys of the members, and a secret code.
type JoinToken trust.Invitation

// JoinTokenLife is how long a token is good.
const JoinTokenLife = time.Hour

const (
	joinScheme       = "parleyd://"
	invitationScheme = "parley://" // what follows is the same in both
)

func (t JoinToken) String() string {
	return joinScheme + strings.TrimPrefix(trust.Invitation(t).String(), invitationScheme)
}

// ParseJoinToken reads a token. Its errors never hold the code.
func ParseJoinToken(text string) (JoinToken, error) {
	_, rest, ok := strings.Cut(pasted.Token(text), joinScheme)
	if !ok {
		return JoinToken{}, fmt.Errorf("this is no token for a new server: those begin with %s", joinScheme)
	}
	in, err := trust.ParseInvitation(invitationScheme + rest)
	if err != nil || in.Code == nil {
		return JoinToken{}, errors.New("the token is damaged or cut off: copy all of it")
	}
	return JoinToken(in), nil
}

func newTicket(code []byte, uses uint8, insteadOf raft.ID) raft.Ticket {
	return raft.Ticket{Hash: sha256.Sum256(code), UntilMs: time.Now().Add(JoinTokenLife).UnixMilli(), Uses: uses,
		InsteadOf: insteadOf}
}

func tokenOf(dir string, code []byte) (JoinToken, error) {
	keys, err := ReadKeys(dir)
	return JoinToken(keys.Invitation(code)), err
}

// InviteServer has the server that runs in dir make a token for one new server, which replaces a member unless
// insteadOf is 0.
func InviteServer(ctx context.Context, dir string, insteadOf raft.ID) (JoinToken, error) {
	code := make([]byte, wire.InviteLen)
	rand.Read(code) // never fails
	if _, err := ChangeMembers(
		ctx, dir, replica.Change{Kind: replica.Invite, Ticket: newTicket(code, 1, insteadOf)},
	); err != nil {
		return JoinToken{}, err
	}
	return tokenOf(dir, code)
}

// CreateFirst is CreateHome for the only founder of a cluster. It gives a token for two more servers.
func CreateFirst(dir string, h Home) (JoinToken, error) {
	first := h.firstConfiguration()
	first.Tickets = []raft.Ticket{newTicket(h.firstJoinCode(), 2, 0)}
	err := CreateHome(dir, h, func(dir string, h *Home) error {
		return sqlite.Init(dir, h.identity().WithMembers(first), h.Genesis(), replica.Catalogue())
	})
	if err != nil {
		return JoinToken{}, err
	}
	return FirstJoinToken(dir)
}

// FirstJoinToken gives the token of CreateFirst again, also if a crash has ended that. The server in dir must not run.
func FirstJoinToken(dir string) (JoinToken, error) {
	h, err := LoadHome(dir)
	if err == nil {
		err = MakeKey(dir)
	}
	if err != nil {
		return JoinToken{}, err
	}
	return tokenOf(dir, h.firstJoinCode())
}

// firstJoinCode follows from the cluster's secret, so that no crash can lose it.
func (b *Birth) firstJoinCode() []byte {
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first token\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// ---- The newcomer.

// joinKeyName is the newcomer's key until its directory is made.
const joinKeyName = "joining.pem"

// joinedFile is what node.json has of a server that is no founder.
type joinedFile struct {
	rosterFile
	Voucher []byte `json:"voucher"`
	Ticket  string `json:"ticket"`
}

func (t JoinToken) hash() string { return fmt.Sprintf("%x", sha256.Sum256(t.Code)) }

// JoinedWith says that this server has joined with a token.
func (h *Home) JoinedWith(t JoinToken) bool { return h.joined != nil && h.joined.Ticket == t.hash() }

func (h *Home) voucher() []byte {
	if h.joined == nil {
		return nil
	}
	return h.joined.Voucher
}

// JoinCluster makes the directory of a new member, which others reach at address. After an error it can
// be called again.
func JoinCluster(ctx context.Context, dir string, token JoinToken, listen, address string) (*Home, error) {
	cert, err := joinKey(dir)
	if err != nil {
		return nil, err
	}
	reply, err := token.ask(ctx, cert,
		&wire.JoinRequest{Code: token.Code, Address: address, Level: uint32(chat.NewestLevel)})
	if err != nil {
		return nil, err
	}
	birth, err := ParseToken(reply.GetBirth())
	if err != nil {
		return nil, err
	}
	c, err := raft.DecodeMembers(reply.GetRoster().GetMembers())
	if c == nil {
		return nil, cmp.Or(err, errors.New("the answer names no members"))
	}
	h := &Home{Birth: birth, ID: replica.WithKey(c, raft.Key(fingerprint.Of(cert.Leaf))), Listen: listen}
	if h.ID == 0 {
		return nil, ErrRemoved
	}
	c.Servers[c.Place(h.ID)].Address = address // an earlier attempt may have had another
	h.joined = &joinedFile{rosterFileOf(c), reply.GetRoster().GetVoucher(), token.hash()}
	if err := CreateHome(dir, *h, nil); err != nil {
		return nil, err
	}
	return h, MakeKey(dir)
}

// joinKey gives the key of an earlier attempt, or a new one.
func joinKey(dir string) (tls.Certificate, error) {
	if _, err := makeDir(filepath.Clean(dir)); err != nil {
		return tls.Certificate{}, err
	}
	lock, err := filelock.LockDir(dir)
	if err != nil {
		return tls.Certificate{}, err
	}
	defer lock.Close()
	if err := errors.Join(clearDraft(dir), mustBeEmpty(dir)); err != nil {
		return tls.Certificate{}, err
	}
	path := filepath.Join(dir, joinKeyName)
	private, err := readPrivateKey(disk.System{}, path)
	if errors.Is(err, fs.ErrNotExist) {
		private, err = makePrivateKey(disk.System{}, path)
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	return certify(private, &Home{})
}

// ErrNoMember says that none of the servers that a token names has let a newcomer in or refused it. If none was
// reached, it is joined with the errors of the network.
var ErrNoMember = errors.New("no server of the cluster can take a new member")

// ask tries the servers in turn, until one decides or ctx ends.
func (t JoinToken) ask(ctx context.Context, cert tls.Certificate, request *wire.JoinRequest) (*wire.JoinReply, error) {
	troubles := make([]error, len(t.Keys))
	reached := false
	ctx = transport.WithGrowingDeadline(ctx)
	for i, again := 0, true; again; i = (i + 1) % len(t.Keys) {
		reply, err := askToJoin(ctx, t.Servers[i], t.Keys[i], cert, request)
		answer, called := status.FromError(err)
		switch {
		case err == nil:
			return reply, nil
		case answer.Code() == codes.FailedPrecondition:
			return nil, &ChangeRefused{answer.Message()}
		case ctx.Err() != nil:
			troubles[i] = cmp.Or(troubles[i], fmt.Errorf("  %s: no answer: %w", t.Servers[i], ctx.Err()))
		case called:
			troubles[i] = fmt.Errorf("  %s: %s", t.Servers[i], answer.Message())
			reached = true
		default:
			troubles[i] = fmt.Errorf("  %s: %w", t.Servers[i], err)
		}
		again = rest(ctx, askAgain)
	}
	if reached { // so the network is not the cause
		return nil, fmt.Errorf("%w\n%v", ErrNoMember, errors.Join(troubles...))
	}
	return nil, errors.Join(ErrNoMember, errors.Join(troubles...))
}

func askToJoin(
	ctx context.Context, address string, want trust.Key, cert tls.Certificate, request *wire.JoinRequest,
) (*wire.JoinReply, error) {
	cc, hangUp, err := dialOnce(ctx, address, cert, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != want {
			return wrongKey(address, certs[0], want, "")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	defer hangUp()
	return wire.NewPeersClient(cc).Join(ctx, request)
}

// LocalHost is the address of this machine from which the first of the token's servers is reached that has a route.
func (t JoinToken) LocalHost() (string, error) {
	return host.RouteToFirst(context.Background(), t.Servers)
}

// ---- The member.

// mostJoining is how many strangers may wait for the leader's answer at once.
const mostJoining = 16

// Join implements the wire's Peers.
func (s *Server) Join(ctx context.Context, r *wire.JoinRequest) (*wire.JoinReply, error) {
	conn := connOf(ctx)
	conn.keepPace(ctx, 1)
	if !fingerprint.Known(conn.shown()) {
		return nil, status.Error(codes.FailedPrecondition, "a server joins with TLS, and shows its key")
	}
	if err := CheckAdvertised(r.GetAddress()); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	defer s.joining.Add(-1)
	if s.joining.Add(1) > mostJoining {
		return nil, status.Errorf(codes.ResourceExhausted, "too many servers ask %s at once", NodeName(s.home.ID))
	}
	roster, err := s.change(ctx, replica.Change{Kind: replica.Join, Level: levelOf(r.GetLevel()),
		Ticket: raft.Ticket{Hash: sha256.Sum256(r.GetCode())},
		Server: raft.Server{Address: r.GetAddress(), Key: raft.Key(conn.key)}})
	if err != nil {
		s.refused(originOf(ctx), errors.New(status.Convert(err).Message()))
		return nil, err
	}
	roster.Voucher = s.keys.vouch(replica.WithKey(s.roster.now(), raft.Key(conn.key)), conn.key)
	return &wire.JoinReply{Birth: s.home.Token(), Roster: roster}, nil
}
