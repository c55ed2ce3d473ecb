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
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/internal/filelock"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/pasted"
	"parley/realnet/internal/transport"
	"parley/realnet/sqlite"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file implements both sides of joining a cluster.
//
// The new server generates its key and presents it to a member in TLS, together with the code from a join token. The
// cluster assigns an ID to that key, and returns the same ID on a retry if the response is lost. Only then does the new
// server receive the cluster secret.

// JoinToken authorises new servers to join. It contains the members' addresses and keys, and a secret code.
type JoinToken trust.Invitation

// JoinTokenLife is how long a join token is valid.
const JoinTokenLife = time.Hour

const (
	joinScheme       = "parleyd://"
	invitationScheme = "parley://" // both schemes have the same format after the prefix
)

func (t JoinToken) String() string {
	return joinScheme + strings.TrimPrefix(trust.Invitation(t).String(), invitationScheme)
}

// ParseJoinToken parses a join token. Its errors never contain the secret code.
func ParseJoinToken(text string) (JoinToken, error) {
	_, rest, ok := strings.Cut(pasted.Token(text), joinScheme)
	if !ok {
		return JoinToken{}, fmt.Errorf("invalid join token: it must start with %s", joinScheme)
	}
	in, err := trust.ParseInvitation(invitationScheme + rest)
	if err != nil || in.Code == nil {
		return JoinToken{}, errors.New("the token is incomplete or corrupt; copy all of it and try again")
	}
	return JoinToken(in), nil
}

func newTicket(code []byte, uses uint8, insteadOf raft.ID) raft.Ticket {
	return raft.Ticket{Hash: sha256.Sum256(code), UntilMs: time.Now().Add(JoinTokenLife).UnixMilli(), Uses: uses,
		InsteadOf: insteadOf}
}

func joinTokenFor(dir string, code []byte) (JoinToken, error) {
	keys, err := ReadKeys(dir)
	return JoinToken(keys.Invitation(code)), err
}

// InviteServer asks the server running in dir to create a join token for one new server. If insteadOf isn't 0, the new
// server replaces that member.
func InviteServer(ctx context.Context, dir string, insteadOf raft.ID) (JoinToken, error) {
	code := make([]byte, wire.InviteLen)
	rand.Read(code) // never fails
	if _, err := ChangeMembers(
		ctx, dir, replica.Change{Kind: replica.Invite, Ticket: newTicket(code, 1, insteadOf)},
	); err != nil {
		return JoinToken{}, err
	}
	return joinTokenFor(dir, code)
}

// CreateFirst is like CreateHome, for the sole founder of a cluster. It returns a join token for two more servers.
func CreateFirst(dir string, h Home) (JoinToken, error) {
	first := h.firstConfiguration()
	first.Tickets = []raft.Ticket{newTicket(h.firstJoinCode(), 2, 0)}
	err := CreateHome(dir, h, func(dir string, h *Home) error {
		return sqlite.Init(dir, h.identity().WithMembers(first), h.Genesis(), store.Catalogue())
	})
	if err != nil {
		return JoinToken{}, err
	}
	return FirstJoinToken(dir)
}

// FirstJoinToken returns the same token as CreateFirst, even if a crash interrupted that call. The server in dir must
// not be running.
func FirstJoinToken(dir string) (JoinToken, error) {
	h, err := LoadHome(dir)
	if err == nil {
		err = MakeKey(dir)
	}
	if err != nil {
		return JoinToken{}, err
	}
	return joinTokenFor(dir, h.firstJoinCode())
}

// firstJoinCode derives the first token's code from the cluster secret, so that a crash can't lose it.
func (b *Birth) firstJoinCode() []byte {
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first token\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// ---- The joining server.

// joinKeyName is the file that holds a joining server's private key until its data directory has been created.
const joinKeyName = "joining.pem"

// joinedFile is the part of node.json that exists only on servers that joined after the cluster was founded.
type joinedFile struct {
	rosterFile
	Voucher []byte `json:"voucher"`
	Ticket  string `json:"ticket"`
}

func (t JoinToken) hash() string { return fmt.Sprintf("%x", sha256.Sum256(t.Code)) }

// JoinedWith reports whether this server joined with token t.
func (h *Home) JoinedWith(t JoinToken) bool { return h.joined != nil && h.joined.Ticket == t.hash() }

func (h *Home) voucher() []byte {
	if h.joined == nil {
		return nil
	}
	return h.joined.Voucher
}

// JoinCluster joins the cluster and creates the new member's data directory. address is the address to advertise to the
// other members. It is safe to retry after an error.
func JoinCluster(ctx context.Context, dir string, token JoinToken, listen, address string) (*Home, error) {
	cert, err := loadOrCreateJoinKey(dir)
	if err != nil {
		return nil, err
	}
	reply, err := token.requestJoin(ctx, cert,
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
		return nil, cmp.Or(err, errors.New("the response lists no members"))
	}
	h := &Home{Birth: birth, ID: replica.MemberWithKey(c, raft.Key(fingerprint.Of(cert.Leaf))), Listen: listen}
	if h.ID == 0 {
		return nil, ErrRemoved
	}
	c.Servers[c.Place(h.ID)].Address = address // an earlier attempt may have registered another address
	h.joined = &joinedFile{rosterFileOf(c), reply.GetRoster().GetVoucher(), token.hash()}
	if err := CreateHome(dir, *h, nil); err != nil {
		return nil, err
	}
	return h, MakeKey(dir)
}

// loadOrCreateJoinKey returns a certificate for the key of an earlier attempt, or for a newly generated key.
func loadOrCreateJoinKey(dir string) (tls.Certificate, error) {
	if _, err := makeDir(filepath.Clean(dir)); err != nil {
		return tls.Certificate{}, err
	}
	lock, err := filelock.LockDir(dir)
	if err != nil {
		return tls.Certificate{}, err
	}
	defer lock.Close()
	if err := errors.Join(clearDraft(dir), checkDirEmpty(dir)); err != nil {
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
	return selfSignedCert(private, &Home{})
}

// ErrNoMember means that none of the servers in a join token accepted or rejected the new server. If none was
// reachable, it is joined with the network errors.
var ErrNoMember = errors.New("no server in the cluster can accept a new member")

// requestJoin tries the token's servers round-robin until one accepts or rejects the request, or ctx is done.
func (t JoinToken) requestJoin(
	ctx context.Context, cert tls.Certificate, request *wire.JoinRequest,
) (*wire.JoinReply, error) {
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
			return nil, &ChangeRejectedError{answer.Message()}
		case ctx.Err() != nil:
			troubles[i] = cmp.Or(troubles[i], fmt.Errorf("  %s: no response: %w", t.Servers[i], ctx.Err()))
		case called:
			troubles[i] = fmt.Errorf("  %s: %s", t.Servers[i], answer.Message())
			reached = true
		default:
			troubles[i] = fmt.Errorf("  %s: %w", t.Servers[i], err)
		}
		again = rest(ctx, askAgain)
	}
	// If a server was reached, the network isn't the cause, so the network errors aren't wrapped.
	if reached {
		return nil, fmt.Errorf("%w\n%v", ErrNoMember, errors.Join(troubles...))
	}
	return nil, errors.Join(ErrNoMember, errors.Join(troubles...))
}

func askToJoin(
	ctx context.Context, address string, want trust.Key, cert tls.Certificate, request *wire.JoinRequest,
) (*wire.JoinReply, error) {
	cc, hangUp, err := dialOnce(ctx, address, cert, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != want {
			return wrongKeyError(address, certs[0], want, "")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	defer hangUp()
	return wire.NewPeersClient(cc).Join(ctx, request)
}

// LocalHost returns the local address that this machine uses to reach the first routable server in the token.
func (t JoinToken) LocalHost() (string, error) {
	return host.RouteToFirst(context.Background(), t.Servers)
}

// ---- The existing member.

// mostJoining limits the join requests, which are still unauthenticated, that may wait for the leader at a time.
const mostJoining = 16

// Join implements wire.PeersServer.
func (s *Server) Join(ctx context.Context, r *wire.JoinRequest) (*wire.JoinReply, error) {
	conn := connOf(ctx)
	conn.keepPace(ctx, 1)
	if !fingerprint.IsSet(conn.shown()) {
		return nil, status.Error(codes.FailedPrecondition, "a joining server must use TLS and present its key")
	}
	if err := CheckAdvertised(r.GetAddress()); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	defer s.joining.Add(-1)
	if s.joining.Add(1) > mostJoining {
		return nil, status.Errorf(codes.ResourceExhausted, "%s is handling too many join requests", NodeName(s.home.ID))
	}
	roster, err := s.changeMembers(ctx, replica.Change{Kind: replica.Join, Level: wire.Level(r.GetLevel()),
		Ticket: raft.Ticket{Hash: sha256.Sum256(r.GetCode())},
		Server: raft.Server{Address: r.GetAddress(), Key: raft.Key(conn.key)}})
	if err != nil {
		s.refused(originOf(ctx), errors.New(status.Convert(err).Message()))
		return nil, err
	}
	roster.Voucher = s.keys.signVoucher(replica.MemberWithKey(s.roster.now(), raft.Key(conn.key)), conn.key)
	return &wire.JoinReply{Birth: s.home.Token(), Roster: roster}, nil
}
