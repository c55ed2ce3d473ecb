package realnet

import (
	"encoding/base64"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/crypto/argon2"

	"parley/core/chat"
	"parley/realnet/internal/password"
	"parley/realnet/trust"
)

var cheapArgon = Argon{MemoryKiB: 8, Passes: 1, Lanes: 1}

// The right password opens, any other does not, and no two hashes are alike.
func TestPasswordHash(t *testing.T) {
	hash := cheapArgon.hash("secret")
	if !cheapArgon.verify("secret", hash) {
		t.Errorf("the right password does not open %s", hash)
	}
	if !DefaultArgon.verify("secret", hash) {
		t.Error("a hash carries its own price, whatever is in force now")
	}
	if cheapArgon.verify("Secret", hash) || cheapArgon.verify("", hash) {
		t.Error("a wrong password opens")
	}
	if hash == cheapArgon.hash("secret") {
		t.Error("two hashes have one salt")
	}
}

// A hash that is missing or damaged opens to nobody and breaks nothing.
func TestPasswordHashDamaged(t *testing.T) {
	good := cheapArgon.hash("x")
	for _, bad := range []string{
		"", "$", good[:len(good)-1], good + "A", strings.Replace(good, "m=8", "m=4294967295", 1),
		strings.Replace(good, "t=1", "t=0", 1), strings.Replace(good, "p=1", "p=0", 1),
		strings.Replace(good, "v=19", "v=18", 1), strings.Replace(good, "argon2id", "argon2i", 1),
	} {
		if cheapArgon.verify("x", bad) {
			t.Errorf("%q opens", bad)
		}
	}
}

// A bot's credential opens to its token, also as a file has it. What the servers store opens nothing.
func TestBotToken(t *testing.T) {
	token, hash := trust.NewToken()
	credential := chat.TokenCredential(hash)
	for typed, want := range map[string]bool{
		token: true, token + "\r\n": true,
		"": false, token[1:]: false, token + "a": false, credential: false, string(hash[:]): false, fmt.Sprintf("%x", hash[:]): false,
	} {
		if got := cheapArgon.verify(typed, credential); got != want {
			t.Errorf("%q opens: %t", typed, got)
		}
	}
	if cheapArgon.verify(token, "") || cheapArgon.verify(token, chat.TokenCredential(chat.InviteHash{})) {
		t.Error("a token opens an account that has none")
	}
}

// A wrong token is hashed as a wrong password is, so its time does not tell a bot from a name that nobody has. The hash shows in the
// memory that it takes.
func TestWrongTokenCostsAPassword(t *testing.T) {
	argon := Argon{MemoryKiB: 4 << 10, Passes: 1, Lanes: 1}
	_, hash := trust.NewToken()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	argon.verify("wrong", chat.TokenCredential(hash))
	runtime.ReadMemStats(&after)
	if took, want := after.TotalAlloc-before.TotalAlloc, uint64(len(password.Forms("wrong")))*uint64(argon.MemoryKiB)<<10; took < want {
		t.Errorf("a wrong token took %d bytes, and a wrong password takes %d", took, want)
	}
}

// hashOf02 is the hash that 0.1 and 0.2 store: of the password as it arrived.
func hashOf02(typed string) string {
	salt, encode := make([]byte, saltLen), base64.RawStdEncoding.EncodeToString
	return "$argon2id$v=19$m=8,t=1,p=1$" + encode(salt) + "$" + encode(argon2.IDKey([]byte(typed), salt, 1, 8, 1, keyLen))
}

// A password opens in every form that looks the same, whichever of them was set.
func TestPasswordInAnotherForm(t *testing.T) {
	forms := []string{"it's a café", "it’s a\u00a0cafe\u0301", "\ufeffit's a café\r\n", "ｉｔ＇ｓ　ａ　ｃａｆé"}
	for _, set := range forms {
		hash := cheapArgon.hash(set)
		for _, typed := range forms {
			if !cheapArgon.verify(typed, hash) {
				t.Errorf("%+q does not open the hash of %+q", typed, set)
			}
		}
		if cheapArgon.verify("it's a cafe", hash) {
			t.Errorf("another password opens the hash of %+q", set)
		}
	}
}

// A hash of 0.2 opens with the password as it was set, with other accents, and without its byte-order mark.
func TestPasswordHashOf02(t *testing.T) {
	for set, typed := range map[string]string{
		"café": "cafe\u0301", "cafe\u0301": "café", "\ufeffsecret": "secret", "secret": "\ufeffｓecret\r\n", "é’s\u00a0": "e\u0301’s\u00a0",
	} {
		if hash := hashOf02(set); !cheapArgon.verify(set, hash) || !cheapArgon.verify(typed, hash) || cheapArgon.verify(typed+"x", hash) {
			t.Errorf("the hash of %+q must open with that and with %+q, and with no other", set, typed)
		}
	}
}

// A server of 0.2 finds in today's hash the key of the password as it was typed.
func TestPasswordHashServes02(t *testing.T) {
	const typed = "it’s a cafe\u0301"
	var rest string
	if _, err := fmt.Sscanf(cheapArgon.hash(typed), "$argon2id$v=19$m=8,t=1,p=1$%s", &rest); err != nil { // as 0.2 reads it
		t.Fatal(err)
	}
	saltText, key, _ := strings.Cut(rest, "$")
	salt, _ := base64.RawStdEncoding.DecodeString(saltText)
	if want := base64.RawStdEncoding.EncodeToString(argon2.IDKey([]byte(typed), salt, 1, 8, 1, keyLen)); key != want {
		t.Errorf("0.2 reads the key %q, want %q", key, want)
	}
}
