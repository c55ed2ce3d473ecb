package realnet

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/argon2"

	"parley/core/chat"
	"parley/realnet/internal/password"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Argon is the price of a password: what a guess costs an attacker, and a login the server.
type Argon struct {
	MemoryKiB uint32
	Passes    uint32
	Lanes     uint8
}

// DefaultArgon takes some 28 ms and 19 MiB. Tests use a cheap one.
var DefaultArgon = Argon{MemoryKiB: 19 << 10, Passes: 2, Lanes: 1}

const (
	saltLen = 16
	keyLen  = 32
)

// hash makes the encoded, salted hash of a password as it was typed, in the PHC string format. If the password has another
// canonical form, a space and the key of that form follow.
func (a Argon) hash(typed string) string {
	salt := make([]byte, saltLen)
	rand.Read(salt) // never fails
	encode := base64.RawStdEncoding.EncodeToString
	encoded := fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, a.MemoryKiB, a.Passes, a.Lanes,
		encode(salt), encode(a.key(typed, salt)))
	if canonical := password.Canonical(typed); canonical != typed {
		encoded += " " + encode(a.key(canonical, salt))
	}
	return encoded
}

func (a Argon) key(form string, salt []byte) []byte {
	return argon2.IDKey([]byte(form), salt, a.Passes, a.MemoryKiB, a.Lanes, keyLen)
}

// verify checks a password against an encoded hash, or a bot's credential. If there is none, or none that can be read, the
// answer is no, and takes as long as for a wrong password.
func (a Argon) verify(typed, encoded string) bool {
	if isToken(typed, encoded) {
		return true
	}
	in, salt, keys, err := parseHash(encoded)
	if err != nil {
		in, salt, keys = a, make([]byte, saltLen), nil
	}
	for _, form := range password.Forms(typed) {
		got := in.key(form, salt)
		if slices.ContainsFunc(keys, func(key []byte) bool { return subtle.ConstantTimeCompare(got, key) == 1 }) {
			return true
		}
	}
	return false
}

// isToken checks a password against the credential of a bot. A token is random, so a fast hash protects it. The work is the same
// for every credential, and a wrong token goes on to cost what a wrong password does: the time tells nothing about the account.
func isToken(typed, credential string) bool {
	want, ok := chat.TokenOf(credential)
	exact, canonical := trust.TokenHash(typed), trust.TokenHash(password.Canonical(typed))
	return subtle.ConstantTimeCompare(exact[:], want[:])|subtle.ConstantTimeCompare(canonical[:], want[:]) == 1 && ok
}

func parseHash(encoded string) (a Argon, salt []byte, keys [][]byte, err error) {
	encoded, canonical, _ := strings.Cut(encoded, " ")
	var version int
	var rest string
	if _, err = fmt.Sscanf(encoded, "$argon2id$v=%d$m=%d,t=%d,p=%d$%s",
		&version, &a.MemoryKiB, &a.Passes, &a.Lanes, &rest); err != nil {
		return a, nil, nil, fmt.Errorf("password hash: %w", err)
	}
	// The hash comes from the log; still, no hash may ask for all the memory there is.
	if version != argon2.Version || a.MemoryKiB > 1<<20 || a.Passes == 0 || a.Passes > 100 || a.Lanes == 0 {
		return a, nil, nil, fmt.Errorf("password hash: version %d, %+v", version, a)
	}
	saltText, typed, _ := strings.Cut(rest, "$")
	if salt, err = base64.RawStdEncoding.DecodeString(saltText); err != nil || len(salt) != saltLen {
		return a, nil, nil, errors.New("password hash: the salt is corrupt")
	}
	for text := range strings.FieldsSeq(typed + " " + canonical) {
		key, err := base64.RawStdEncoding.DecodeString(text)
		if err != nil || len(key) != keyLen {
			return a, nil, nil, errors.New("password hash: a key is corrupt")
		}
		keys = append(keys, key)
	}
	return a, salt, keys, nil
}

// tooShort says whether a command would set a password of fewer characters than least.
func tooShort(cmd chat.Command, s *wire.Secrets, least int) bool {
	info, typed := chat.InfoOf(cmd), s.NewPassword
	if info.FirstContact { // it has no present password, and gives the new one in its place
		typed = s.Password
	}
	if s.Proof != "" { // without one, the replica refuses a call that has no password
		least = max(least, 1)
	}
	return info.SetsPassword && password.Length(typed) < least
}

// passwordJob is a password to be checked against a hash, or to be hashed.
type passwordJob struct {
	id       uint64
	password string
	verify   bool
	hash     string // verify
}

// passwordPool works on passwords outside the loop: etcd once hashed while applying, and stalled its cluster
// (etcd #6530). It takes two processors at most, and leaves one to everything else if there is more than one. What does not fit
// into its short queue is refused.
type passwordPool struct {
	argon Argon
	jobs  chan passwordJob
	done  sync.WaitGroup
}

const (
	passwordWorkers = 2
	passwordQueue   = 16
)

// newPasswordPool starts a pool; answer is called from its goroutines.
func newPasswordPool(argon Argon, answer func(job passwordJob, ok bool, hash string)) *passwordPool {
	p := &passwordPool{argon: argon, jobs: make(chan passwordJob, passwordQueue)}
	for range max(1, min(passwordWorkers, runtime.GOMAXPROCS(0)-1)) {
		p.done.Go(func() {
			for job := range p.jobs {
				if job.verify {
					answer(job, argon.verify(job.password, job.hash), "")
				} else {
					answer(job, true, argon.hash(job.password))
				}
			}
		})
	}
	return p
}

// try takes a job if there is room.
func (p *passwordPool) try(job passwordJob) bool {
	select {
	case p.jobs <- job:
		return true
	default:
		return false
	}
}

// close ends the pool, when nobody tries any more.
func (p *passwordPool) close() {
	close(p.jobs)
	p.done.Wait()
}
