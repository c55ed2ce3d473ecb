//go:build slow || nightly

package browser

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

var (
	//go:embed testdata/unreliable_link.js
	unreliableLink string
	//go:embed testdata/user.js
	scriptedUser string
)

// A user types, runs commands, clicks, reads and switches conversations at random, while the link is slow, drops and
// returns. Two rules must hold:
//
//  1. The text of each Enter arrives once where it was addressed, or comes back. Nothing else arrives.
//  2. What was on the screen ends up read.
//
// The seed fixes the actions but not their timing. To repeat one, pass -tags nightly -run 'TestRandomSession/seed_7$' -v.
func TestRandomSession(t *testing.T) {
	tier.Again(t, "page")
	for seed := range tier.Size[uint64](1, 30) {
		t.Run(fmt.Sprint("seed_", seed+1), func(t *testing.T) {
			s := startSession(t, seed+1)
			// A later visit would hide a lost read mark, so reading is checked after each of several short rounds.
			for round := 0; round < 4 && !t.Failed(); round++ {
				s.post(s.anyPlace())
				s.post(s.anyPlace())
				s.changeLink()
				for range 7 {
					s.act()
				}
				s.reconnect()
				s.checkReading()
			}
			s.checkTexts()
		})
	}
}

// places are the conversations and the thread in which the user writes and reads, as testdata/user.js names them. The
// thread is in #ops.
var places = []string{"#general", "#ops", "bob", "thread"}

// delivery is a text and its recipient, which is one of the places or "bot".
type delivery struct{ text, to string }

type randomSession struct {
	t        *testing.T
	random   *rand.Rand
	ada      *tab
	adaUID   chat.UID
	bob, bot person
	roots    map[string]chat.Result // the first message in each place
	texts    int                    // makes each text unique

	entered  map[string]delivery // what each typed text should become
	clicked  []string            // the labels of the clicked buttons
	posted   map[string][]uint64 // the messages of other users in each place
	readUpTo map[string]uint64   // how far the user has seen each place

	mu       sync.Mutex
	received []delivery // by the bot
}

func startSession(t *testing.T, seed uint64) *randomSession {
	c := startCluster(t, 1)
	s := &randomSession{t: t, random: rand.New(rand.NewPCG(seed, 0)), bot: c.bot("deploy"),
		entered: map[string]delivery{}, posted: map[string][]uint64{}, readUpTo: map[string]uint64{}}
	c.give(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: "deploy"}})
	s.bob = c.person(chat.Signup{Name: "bob"})
	s.ada = openWith(t, c.url, unreliableLink+scriptedUser).signUp("ada")
	s.adaUID = value[chat.UID](s.ada, "Shared.state.me.uid")
	s.bob.createRoom("#ops", "ada", "deploy")
	s.bob.createRoom("#quiet", "ada")
	s.roots = map[string]chat.Result{
		"#general": s.bob.say("#general", "hello"), "#ops": s.bob.say("#ops", "@ada follows this thread"),
		"bob": s.bob.say("ada", "hello"),
	}
	s.roots["#quiet"] = s.bob.say("#quiet", "nothing more is said here")
	s.roots["thread"] = s.roots["#ops"]
	for _, place := range places {
		s.post(place)
	}
	s.offerButton()
	s.listenAsBot()
	s.ada.hasKept()
	s.ada.sees("#people a", "bob")
	return s
}

func (s *randomSession) listenAsBot() {
	ctx, cancel := context.WithCancel(s.t.Context())
	feed, err := s.bot.Watch(ctx, client.WatchFrom{Cursor: true, Level: chat.NewestLevel})
	check(s.t, err)
	var running sync.WaitGroup
	running.Go(func() {
		defer feed.Close()
		for push, err := feed.Next(ctx); err == nil; push, err = feed.Next(ctx) {
			if in := push.Interaction; in != nil {
				s.mu.Lock()
				s.received = append(s.received, delivery{in.Text + in.Button.Label, "bot"})
				s.mu.Unlock()
			}
		}
	})
	s.t.Cleanup(func() {
		cancel()
		running.Wait()
	})
}

func (s *randomSession) newText() string {
	s.texts++
	return fmt.Sprintf("text%d.", s.texts)
}

// act takes one random step.
func (s *randomSession) act() {
	place := s.anyPlace()
	switch n := s.random.IntN(20); {
	case n < 5:
		for range 1 + s.random.IntN(3) {
			s.enter()
		}
	case n < 7:
		s.post(place)
	case n < 13:
		s.open(place)
		s.read()
	case n < 14:
		s.open(place)
	case n < 15:
		s.read()
	case n < 17:
		s.click()
	default:
		s.changeLink()
	}
}

func (s *randomSession) anyPlace() string { return places[s.random.IntN(len(places))] }

func (s *randomSession) changeLink() {
	isUp := s.random.IntN(5) < 3
	delayMs := []int{0, 150, 400}[s.random.IntN(3)]
	s.t.Logf("the link is up: %v, and takes %d ms", isUp, delayMs)
	s.ada.is("setLink($[0], $[1])", isUp, delayMs)
}

// enter types a text without waiting for the previous one.
func (s *randomSession) enter() {
	text := s.newText()
	kinds := []struct {
		typed string
		want  delivery // to is empty for the place that is shown
	}{
		{text, delivery{text, ""}},
		{text, delivery{text, ""}},
		{"/deploy " + text, delivery{text, "bot"}},
		{"/deploy " + text, delivery{text, "bot"}},
		{"/tmp " + text, delivery{"/tmp " + text, ""}}, // a message, once the app knows that no bot has that command
		{"/dm @bob " + text, delivery{text, "bob"}},
		{"/deplyo " + text, delivery{text, "nobody"}}, // the user cancels the question
	}
	kind := kinds[s.random.IntN(len(kinds))]
	shown := value[string](s.ada, "await user.enter($[0])", kind.typed)
	if kind.want.to == "" {
		kind.want.to = shown
	}
	s.entered[kind.typed] = kind.want
	s.t.Logf("enters %q in %s", kind.typed, shown)
}

// post lets bob write a message, which may mention the user.
func (s *randomSession) post(place string) {
	send := chat.Send{To: place, Body: []string{"", "@ada "}[s.random.IntN(2)] + s.newText()}
	switch place {
	case "bob":
		send.To = "ada"
	case "thread":
		send = chat.Send{To: "#ops", Body: send.Body, ReplyTo: s.roots[place].Seq, Placement: chat.InThread}
	}
	s.posted[place] = append(s.posted[place], s.bob.do(send).Seq)
	s.t.Logf("bob posts %q in %s", send.Body, place)
}

func (s *randomSession) offerButton() {
	blocks := chat.Blocks{Buttons: []chat.Button{{Label: s.newText()}}}.Encode()
	s.posted["#ops"] = append(s.posted["#ops"], s.bot.do(chat.Send{To: "#ops", Body: "Deploy?", Blocks: blocks}).Seq)
}

func (s *randomSession) click() {
	s.open("#ops")
	if label := value[string](s.ada, "await user.click()"); label != "" {
		s.t.Logf("clicks %q", label)
		s.clicked = append(s.clicked, label)
		s.offerButton()
	}
}

func (s *randomSession) hashOf(place string) string {
	hash := fmt.Sprint("#/c/", s.roots[place].Conversation)
	if place == "thread" {
		hash += fmt.Sprint("/t/", s.roots[place].Seq)
	}
	return hash
}

func (s *randomSession) open(place string) {
	hash := s.hashOf(place)
	if s.random.IntN(2) == 0 && place == "bob" {
		hash = "#/to/bob" // needs a server
	}
	s.t.Logf("opens %s", hash)
	s.ada.is("await user.open($[0])", hash)
}

// read records what stays on the screen. A read mark can't skip messages, so it counts only what follows those that the
// user has already seen or answered.
func (s *randomSession) read() {
	seen := value[struct {
		Place string
		Seqs  []uint64
	}](s.ada, "await user.read()")
	s.t.Logf("sees %v in %s", seen.Seqs, seen.Place)
	if len(seen.Seqs) == 0 || !slices.Contains(places, seen.Place) {
		return
	}
	known := max(s.readUpTo[seen.Place], value[uint64](s.ada, `$[1] ? Shared.activityOf({ conversation: $[0], seq: $[1] }).read
		: Shared.joined().find((c) => c.id === $[0]).read`, s.roots[seen.Place].Conversation, s.rootOf(seen.Place)))
	for _, seq := range s.posted[seen.Place] {
		if seq > known && !slices.Contains(seen.Seqs, seq) {
			return
		}
		s.readUpTo[seen.Place] = max(s.readUpTo[seen.Place], seq)
	}
}

func (s *randomSession) rootOf(place string) uint64 {
	if place == "thread" {
		return s.roots[place].Seq
	}
	return 0
}

// reconnect repairs the link in a room without new messages, so that nothing more is read.
func (s *randomSession) reconnect() {
	s.ada.is("await user.open($[0])", s.hashOf("#quiet"))
	s.ada.is("setLink(true, 0)")
	s.ada.isOnline(true)
}

// eventually reports the problems that remain when the test's patience has run out.
func (s *randomSession) eventually(problems func() []string) {
	s.t.Helper()
	deadline := time.Now().Add(*patience)
	for tick := time.Tick(40 * time.Millisecond); ; <-tick {
		found := problems()
		if len(found) == 0 {
			return
		}
		if time.Now().After(deadline) {
			s.t.Error(strings.Join(found, "\n"))
			return
		}
	}
}

func (s *randomSession) checkReading() {
	const markOnServer = `$[1]
		? (await Shared.ask({ history: { conversation: $[0], after: $[1] - 1, limit: 1 } })).thread.messages[0].activity.read
		: (await Shared.ask({ listConversations: { only: { id: $[0] } } })).listing.conversations[0].read`
	s.eventually(func() (problems []string) {
		for _, place := range places {
			if mark := value[uint64](s.ada, markOnServer, s.roots[place].Conversation, s.rootOf(place)); mark < s.readUpTo[place] {
				problems = append(problems,
					fmt.Sprintf("%s was seen up to message %d, but is read up to %d", place, s.readUpTo[place], mark))
			}
		}
		return problems
	})
}

// arrivals returns the user's messages and what the bot has received.
func (s *randomSession) arrivals() []delivery {
	s.mu.Lock()
	all := slices.Clone(s.received)
	s.mu.Unlock()
	for place, name := range map[string]string{"#general": "#general", "#ops": "#ops", "bob": "ada", "#quiet": "#quiet"} {
		reply, err := s.bob.Ask(s.t.Context(), replica.History{With: name, Latest: true, Limit: 200}, false)
		check(s.t, err)
		for _, m := range reply.Thread.Messages {
			isAdas := m.Author == s.adaUID
			switch {
			case isAdas && m.Placement == chat.InThread:
				all = append(all, delivery{m.Body, "thread"})
			case isAdas:
				all = append(all, delivery{m.Body, place})
			}
		}
	}
	return all
}

// cameBack visits every place, and returns the texts that have come back and the buttons whose click was not sent.
func (s *randomSession) cameBack() (texts []string) {
	for _, place := range append([]string{"#quiet"}, places...) {
		s.ada.is("await user.open($[0])", s.hashOf(place))
		texts = value[[]string](s.ada, "await user.collect()")
	}
	return append(texts, value[[]string](s.ada, `[...document.querySelectorAll('#talk .bot-buttons')]
		.filter((e) => e.lastChild?.textContent.startsWith('Not sent')).map((e) => e.firstChild.textContent)`)...)
}

func (s *randomSession) checkTexts() {
	for _, label := range s.clicked {
		s.entered[label] = delivery{label, "bot"}
	}
	s.eventually(func() (problems []string) {
		back := s.cameBack()
		s.ada.allAnswered()
		arrived := s.arrivals()
		for _, typed := range slices.Sorted(maps.Keys(s.entered)) {
			want := s.entered[typed]
			before := len(arrived) + len(back)
			arrived = slices.DeleteFunc(arrived, func(d delivery) bool { return d == want })
			back = slices.DeleteFunc(back, func(text string) bool { return text == typed })
			if n := before - len(arrived) - len(back); n != 1 {
				problems = append(problems, fmt.Sprintf("%q for %s arrived or came back %d times", typed, want.to, n))
			}
		}
		for _, d := range arrived {
			problems = append(problems, fmt.Sprintf("%s received %q, which was not sent there", d.to, d.text))
		}
		for _, text := range back {
			problems = append(problems, fmt.Sprintf("%q came back, which was not typed", text))
		}
		return problems
	})
}
