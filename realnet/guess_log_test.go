package realnet

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"parley/core/replica"
)

// Every guess is counted. The log stays short, and a flood at other names does not hide an account.
func TestGuessLogIsBounded(t *testing.T) {
	var text strings.Builder
	var g guessLog
	log := slog.New(slog.NewTextHandler(&text, nil))
	ada := replica.Note{Kind: replica.GuessRefused, Name: "ada", Origin: "192.0.2.1"}
	for i := range 1000 {
		g.note(log, 0, replica.Note{Kind: replica.WrongGuess, Origin: fmt.Sprint(i)})
	}
	for i := range 1000 {
		g.note(log, 0, ada)
		g.note(log, 0, replica.Note{Kind: replica.WrongGuess, Name: fmt.Sprint(i)})
	}
	g.note(log, guessPeriod, ada)
	lines := strings.Count(text.String(), "\n")
	hers := strings.Count(text.String(), "name=ada from=192.0.2.1")
	if lines != maxGuessLines+1 || hers != 2 || g.wrong != 2000 || g.refused != 1001 {
		t.Errorf("%d lines, %d of ada; %d wrong, %d refused", lines, hers, g.wrong, g.refused)
	}
}

// A refused code is logged with its account, and does not count as a wrong password.
func TestGuessLogNamesTheAccountOfACode(t *testing.T) {
	var text strings.Builder
	var g guessLog
	g.note(slog.New(slog.NewTextHandler(&text, nil)), 0,
		replica.Note{Kind: replica.WrongCode, Name: "ada", Origin: "192.0.2.1"})
	if line := text.String(); !strings.Contains(line, "wrong 2FA code") ||
		!strings.Contains(line, "name=ada from=192.0.2.1") || g.wrong != 0 {
		t.Errorf("%q, and %d wrong passwords", line, g.wrong)
	}
}
