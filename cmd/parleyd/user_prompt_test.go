package main

import (
	"io"
	"strings"
	"testing"

	"parley/realnet"
)

// A file with a password is read as parley reads it, however it was saved.
func TestNewPasswordFromAFile(t *testing.T) {
	for file, want := range map[string]string{
		"pw": "pw", "\ufeffpw\r\n": "pw", "\xff\xfep\x00w\x00\r\x00\n\x00": "pw", "\r\n\npw\nmore\n": "pw", " pw \n": " pw ",
		"p\x00w\x00": "the password has a NUL byte (character 2)", "caf\xe9\n": "the password is not UTF-8: byte 0xe9 (character 4)",
	} {
		got, err := newPassword(t.Context(), stdio{strings.NewReader(file), io.Discard, io.Discard}, "ada")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

// The tokens of founders and of new servers survive a mail program, as an argument and on standard input.
func TestWrappedTokens(t *testing.T) {
	mail := func(token string) string {
		return "Use\r\n> <" + token[:30] + "\r\n> " + token[30:60] + "\r\n> " + token[60:] + ">.\r\nAda"
	}
	code, founder, _ := outcome(t, "init", "--data", t.TempDir(), "--name", "n1")
	if founder = strings.TrimSpace(founder); code != exitOK {
		t.Fatalf("init: exit code %d", code)
	}
	joiner := realnet.JoinToken{Servers: []string{"a.example:2056"}, Keys: []realnet.Key{{1}}, Code: make([]byte, 16)}.String()
	for token, parse := range map[string]func(string) (string, error){
		founder: func(text string) (string, error) { b, err := realnet.ParseToken(text); return b.Token(), err },
		joiner:  func(text string) (string, error) { j, err := realnet.ParseJoinToken(text); return j.String(), err },
	} {
		for _, argument := range []string{mail(token), "-"} {
			text, _ := readToken(argument, stdio{strings.NewReader(mail(token)), io.Discard, io.Discard})
			if got, err := parse(text); got != token || err != nil {
				t.Errorf("%q is read as %q, %v", mail(token), got, err)
			}
		}
	}
}
