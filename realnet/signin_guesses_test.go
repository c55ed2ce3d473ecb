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
		g.record(log, 0, replica.Note{Kind: replica.WrongGuess, Origin: fmt.Sprint(i)})
	}
	for i := range 1000 {
		g.record(log, 0, ada)
		g.record(log, 0, replica.Note{Kind: replica.WrongGuess, Name: fmt.Sprint(i)})
	}
	g.record(log, guessPeriod, ada)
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
	g.record(slog.New(slog.NewTextHandler(&text, nil)), 0,
		replica.Note{Kind: replica.WrongCode, Name: "ada", Origin: "192.0.2.1"})
	if line := text.String(); !strings.Contains(line, "wrong 2FA code") ||
		!strings.Contains(line, "name=ada from=192.0.2.1") || g.wrong != 0 {
		t.Errorf("%q, and %d wrong passwords", line, g.wrong)
	}
}

// Checks of dead links are limited per network and per server, until the window ends. Checks of open links are free.
func TestLinkCheckLimits(t *testing.T) {
	var checks linkCheckLimiter
	for range 2 * deadLinksPerServer {
		refund, ok := checks.charge("office", 0)
		if !ok {
			t.Fatal("checks of open links reached a limit")
		}
		refund()
	}
	granted := func(networks int) (n int) {
		for i := range 2 * deadLinksPerServer {
			if _, ok := checks.charge(fmt.Sprint(i%networks), linkCheckWindow-1); ok {
				n++
			}
		}
		return n
	}
	if n := granted(1); n != deadLinksPerNetwork {
		t.Errorf("one network made %d checks", n)
	}
	if n := granted(1000); n != deadLinksPerServer-deadLinksPerNetwork {
		t.Errorf("the other networks made %d checks", n)
	}
	if _, ok := checks.charge("0", linkCheckWindow); !ok {
		t.Error("the limits outlast their window")
	}
}
