package realnet

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"parley/core/replica"
)

// Unauthenticated clients control the number of wrong passwords, so only maxGuessLines of them are logged per
// guessPeriod. The per-account limit prevents guesses at one account, or at unknown names, from hiding guesses at
// another.
const (
	guessPeriod             = 10 * time.Minute
	maxGuessLines           = 200
	maxGuessLinesPerAccount = 3 // for each kind of note
)

// guessLog counts and logs wrong passwords, and logs wrong 2FA codes. The loop owns it.
type guessLog struct {
	wrong, refused uint64
	since          time.Duration  // start of the current period
	logged         []replica.Note // notes logged in the current period
}

func (g *guessLog) note(log *slog.Logger, now time.Duration, n replica.Note) {
	write := log.Info
	text := "wrong password"
	switch n.Kind {
	case replica.GuessRefused:
		write = log.Warn
		text = "too many wrong passwords; further attempts are delayed"
		g.refused++
	case replica.WrongCode:
		text = "wrong 2FA code after a correct password or reset link"
		n.Origin = cmp.Or(n.Origin, "(a signed-in device)")
	default:
		g.wrong++
	}
	if now-g.since >= guessPeriod {
		g.since = now
		g.logged = nil
	}
	alike := 0
	for _, other := range g.logged {
		if other.Kind == n.Kind && other.Name == n.Name {
			alike++
		}
	}
	if alike < maxGuessLinesPerAccount && len(g.logged) < maxGuessLines && !slices.Contains(g.logged, n) {
		g.logged = append(g.logged, n)
		write(text, "name", cmp.Or(n.Name, "(unknown)"), "from", n.Origin)
	}
}
