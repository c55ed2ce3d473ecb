// Package totp generates and verifies TOTP codes (RFC 6238) and recovery codes. Clients generate an Enrolment, and
// the leader's shell verifies the codes that users enter. The package is stateless: package chat ensures that each code
// can be used only once.
package totp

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

// All authenticator apps support these parameters with SHA-1. Some ignore any other values that a URI specifies.
const (
	stepSec = 30
	digits  = 6
)

const recoveryLen = 16 // characters, which is 80 bits

// maxField limits the size of fields from unauthenticated clients: the enrolment in a sign-up reaches the log before
// its invite is checked.
const maxField = 512

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// Enrolment is a new 2FA method. Its JSON encoding is the proof for chat.ByNewFactor.
type Enrolment struct {
	Seed string `json:"seed,omitempty"` // the TOTP secret, in base32
	URI  string `json:"-"`              // the secret as an otpauth URI, for a QR code
	Code string `json:"code,omitempty"` // the code that the authenticator app shows

	Passkey json.RawMessage `json:"passkey,omitempty"` // the credential that the browser created, instead of a Seed
	Name    string          `json:"name,omitempty"`

	Recovery []string `json:"recovery,omitempty"`
}

// New generates a TOTP secret and recovery codes. The authenticator app labels the entry with issuer and account.
func New(issuer, account string) Enrolment {
	// We don't use totp.Generate, because it leaves the & in "R&D" unescaped and includes the default parameters, which
	// make the QR code too large for a terminal.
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

// Label returns the account label for New, including the address of the web app or server. Some authenticator apps
// overwrite an entry that has the same issuer and label, so without the address a trial cluster could overwrite the
// production cluster's entry.
func Label(account, address string) string {
	host := strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(address, "https://"), "http://"), "/")
	if host == "" {
		return account
	}
	return account + "@" + host
}

// NewRecovery generates a set of recovery codes.
func NewRecovery() (codes []string) {
	for range chat.RecoveryCodes {
		c := rand.Text()
		codes = append(codes, c[:4]+"-"+c[4:8]+"-"+c[8:12]+"-"+c[12:recoveryLen])
	}
	return codes
}

// Proof encodes the enrolment for a request, together with a code that proves that the app has the secret.
func (e Enrolment) Proof(code string) string {
	e.Code = code
	text, _ := json.Marshal(e) // invalid JSON in Passkey yields an empty proof, which servers reject
	return string(text)
}

// ParseEnrolment decodes a proof, and also returns its secret and recovery codes in their stored form. Its errors never
// quote the input.
func ParseEnrolment(proof string) (e Enrolment, f chat.NewFactor, _ error) {
	if json.Unmarshal([]byte(proof), &e) != nil {
		return e, f, errors.New("the new factor is not the expected JSON")
	}
	seed, err := encoding.DecodeString(normaliseCode(e.Seed))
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

// normaliseCode removes the spaces, dashes and invisible characters that users and their software put in a code, and
// converts it to upper case and half width.
func normaliseCode(typed string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.In(r, unicode.Pd, unicode.Cf) {
			return -1
		}
		return unicode.ToUpper(r)
	}, width.Narrow.String(typed))
}

// MethodOf determines whether the input is a TOTP code or a recovery code, so that one prompt can accept both.
func MethodOf(typed string) chat.Way {
	if code := normaliseCode(typed); len(code) == digits && strings.Trim(code, "0123456789") == "" {
		return chat.ByCode
	}
	return chat.ByRecoveryCode
}

// Step returns the time step for which a code is valid, trying the current step and its two neighbours. If two steps
// have the same code, it returns the later one, so that the code can't be used twice. seed is in its stored form.
func Step(seed, typed string, now time.Time) (step uint64, ok bool) {
	present := uint64(max(now.Unix()/stepSec, 1))
	for _, step := range [...]uint64{present + 1, present, present - 1} {
		if seed != "" && hotp.Validate(normaliseCode(typed), step, encoding.EncodeToString([]byte(seed))) {
			return step, true
		}
	}
	return 0, false
}

// Code returns the code that an authenticator app shows for the Seed of an Enrolment, or "" if seed is not base32.
func Code(seed string, at time.Time) string {
	code, _ := totp.GenerateCode(seed, at)
	return code
}

// lookAlikes replaces the digits that base32 doesn't use with the letters that users mistake for them.
var lookAlikes = strings.NewReplacer("0", "O", "1", "I", "8", "B")

// HashRecovery returns the stored form of a recovery code. The code is random, so a fast hash is sufficient.
func HashRecovery(typed string) (hash string, ok bool) {
	code := lookAlikes.Replace(normaliseCode(typed))
	if _, err := encoding.DecodeString(code); err != nil || len(code) != recoveryLen {
		return "", false
	}
	sum := sha256.Sum256([]byte(code))
	return string(sum[:]), true
}

// QR returns the rows of a QR code, including its quiet zone. Dark modules are true.
func QR(text string) ([][]bool, error) {
	const quiet = 4
	code, err := qr.Encode(text, qr.L, qr.Auto)
	if err != nil {
		return nil, errors.New("the text is too long for a QR code") // the library's error quotes the text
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
