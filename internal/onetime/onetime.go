// Package onetime generates and verifies TOTP codes (RFC 6238) and recovery codes. Clients generate an Enrolment, and
// the leader's shell verifies the codes that users enter. The package is stateless: package chat ensures that each code
// can be used only once.
package onetime

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"image/color"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/boombuler/barcode/qr"
	"github.com/pquerna/otp/hotp"
	"github.com/pquerna/otp/totp"
	"golang.org/x/text/width"

	"parley/core/chat"
)

// All apps support these, with SHA-1. Some ignore anything else that a URI asks for.
const (
	stepSec = 30
	digits  = 6
)

const recoveryLen = 16 // characters, or 80 bits

// maxField bounds what strangers write: the enrolment of a signup reaches the log before its invite is checked.
const maxField = 512

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// Enrolment is a new second factor. Its JSON is the proof for chat.ByNewFactor.
type Enrolment struct {
	Seed string `json:"seed,omitempty"` // of an app, in base32
	URI  string `json:"-"`              // the same for a QR code
	Code string `json:"code,omitempty"` // what the app shows

	Passkey json.RawMessage `json:"passkey,omitempty"` // what the browser has created, in place of an app
	Name    string          `json:"name,omitempty"`

	Recovery []string `json:"recovery,omitempty"`
}

// New draws a seed and recovery codes. The app lists the seed under the two names.
func New(issuer, account string) Enrolment {
	// totp.Generate leaves the & of "R&D" unescaped, and spells out the defaults, with which the QR code
	// would not fit a terminal.
	escape := func(name string) string {
		return strings.NewReplacer("+", "%20", "%3A", "%20").Replace(url.QueryEscape(name))
	}
	var random [20]byte
	rand.Read(random[:]) // never fails
	seed := encoding.EncodeToString(random[:])
	uri := fmt.Sprintf("otpauth://totp/%s:%s?issuer=%[1]s&secret=%[3]s",
		escape(cmp.Or(issuer, "Parley")), escape(account), seed)
	return Enrolment{Seed: seed, URI: uri, Recovery: NewRecovery()}
}

// Label names an account for New, with the address of its page or server. Some apps replace an entry that has the
// same names, so without the address a trial cluster could replace the real one's.
func Label(account, address string) string {
	host := strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(address, "https://"), "http://"), "/")
	if host == "" {
		return account
	}
	return account + "@" + host
}

// NewRecovery draws recovery codes.
func NewRecovery() (codes []string) {
	for range chat.RecoveryCodes {
		c := rand.Text()
		codes = append(codes, c[:4]+"-"+c[4:8]+"-"+c[8:12]+"-"+c[12:recoveryLen])
	}
	return codes
}

// Proof is the enrolment as it travels, with the code that shows that the app has the seed.
func (e Enrolment) Proof(code string) string {
	e.Code = code
	text, _ := json.Marshal(e) // a Passkey that is no JSON leaves it empty, and servers refuse that
	return string(text)
}

// ParseEnrolment reads a proof, and gives its seed and recovery codes as they are stored. No error has a
// part of the text.
func ParseEnrolment(proof string) (e Enrolment, f chat.NewFactor, _ error) {
	if json.Unmarshal([]byte(proof), &e) != nil {
		return e, f, errors.New("the new factor is not the expected JSON")
	}
	seed, err := encoding.DecodeString(plain(e.Seed))
	if err != nil {
		return e, f, errors.New("the seed is not base32")
	}
	if len(seed) > maxField || len(e.Name) > maxField {
		return e, f, fmt.Errorf("the seed or the passkey's name has more than %d bytes", maxField)
	}
	for i, code := range e.Recovery {
		hash, ok := HashRecovery(code)
		if !ok || i == chat.RecoveryCodes || strings.Contains(f.Recovery, hash) {
			return e, chat.NewFactor{}, fmt.Errorf("want %d different recovery codes of %d characters",
				chat.RecoveryCodes, recoveryLen)
		}
		f.Recovery += hash
	}
	f.Seed = string(seed)
	return e, f, nil
}

// plain drops what people and their programs put between the characters of a code.
func plain(typed string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.In(r, unicode.Pd, unicode.Cf) {
			return -1
		}
		return unicode.ToUpper(r)
	}, width.Narrow.String(typed))
}

// WayOf tells the code of an app from a recovery code, so that one question serves both.
func WayOf(typed string) chat.Way {
	if code := plain(typed); len(code) == digits && strings.Trim(code, "0123456789") == "" {
		return chat.ByCode
	}
	return chat.ByRecoveryCode
}

// Step finds the time step of a code: the present one, or one beside it. If two have the same code it gives the later,
// so that the code cannot count twice. The seed is as it is stored.
func Step(seed, typed string, now time.Time) (step uint64, ok bool) {
	present := uint64(max(now.Unix()/stepSec, 1))
	for _, step := range [...]uint64{present + 1, present, present - 1} {
		if seed != "" && hotp.Validate(plain(typed), step, encoding.EncodeToString([]byte(seed))) {
			return step, true
		}
	}
	return 0, false
}

// Code is what an app shows for the seed of an Enrolment. It is empty if that is not base32.
func Code(seed string, at time.Time) string {
	code, _ := totp.GenerateCode(seed, at)
	return code
}

// lookAlikes are the digits that base32 lacks, with the letters for which people type them.
var lookAlikes = strings.NewReplacer("0", "O", "1", "I", "8", "B")

// HashRecovery gives what is stored of a recovery code. The code is random, so a fast hash protects it.
func HashRecovery(typed string) (hash string, ok bool) {
	code := lookAlikes.Replace(plain(typed))
	if _, err := encoding.DecodeString(code); err != nil || len(code) != recoveryLen {
		return "", false
	}
	sum := sha256.Sum256([]byte(code))
	return string(sum[:]), true
}

// QR gives the rows of a QR code with its quiet zone. True is dark.
func QR(text string) ([][]bool, error) {
	const quiet = 4
	code, err := qr.Encode(text, qr.L, qr.Auto)
	if err != nil {
		return nil, errors.New("the text is too long for a QR code") // the library's error repeats it
	}
	size := code.Bounds().Dx()
	rows := make([][]bool, size+2*quiet)
	for y := range rows {
		rows[y] = make([]bool, len(rows))
	}
	for y := range size {
		for x := range size {
			rows[y+quiet][x+quiet] = code.At(x, y) == color.Black
		}
	}
	return rows, nil
}
