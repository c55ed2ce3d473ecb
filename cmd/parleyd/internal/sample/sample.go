// Package sample populates a new cluster with a fictional team, for parleyd dev --sample.
//
// The history is loaded as an import, which needs no passwords and can backdate messages. Imported messages don't
// mention anyone, so a few users then sign in and send this morning's messages (morning.go). The people are in texts.go,
// and the rooms and their history in rooms.txt.
package sample

import (
	"context"
	_ "embed"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// visitor is the account that the user of the sample signs in to.
const visitor = "ada"

// roomsText has one paragraph per room. Its first line is the room's name, with a * if the room is private, and its
// topic. Each other line is a conversation between two members, with messages separated by " | ". A conversation that
// starts with "> " is a thread.
//
//go:embed rooms.txt
var roomsText string

// team builds the sample. After the first error, its methods do nothing.
type team struct {
	ctx      context.Context
	dir      string
	home     *serverdir.Home
	cluster  *realnet.Import
	password string
	random   *rand.Rand
	err      error

	people    []chat.UID // the visitor is first
	alertsUID chat.UID
	readMarks []chat.MarkRead // the visitor's read marks
}

// Fill creates the sample team through the server that is running in dir. It returns sign-in instructions.
func Fill(ctx context.Context, dir string) (signIn string, err error) {
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	t := &team{ctx: ctx, dir: dir, random: rand.New(rand.NewPCG(1, 1))}
	if t.home, err = serverdir.LoadHome(dir); err != nil {
		return "", err
	}
	if t.cluster, err = realnet.OpenImport(ctx, dir); err != nil {
		return "", err
	}
	defer t.cluster.Close()
	signIn = "sign in as " + visitor
	if set := t.home.Settings; !set.OpenAuth {
		t.password = strings.Repeat("password", max(1, (set.MinPassword+7)/8))
		signIn += fmt.Sprintf(", with the password %q", t.password)
	}
	rooms := strings.Split(strings.ReplaceAll(roomsText, "\r", ""), "\n\n")
	steps := len(strings.Split(people, ",")) + len(rooms) + 1
	defer progress.From(ctx).Start("making up a team", int64(steps), progress.Percent)()
	t.setName()
	t.addPeople()
	for i, room := range rooms {
		t.addRoom(i, lines(room))
		progress.From(ctx).Add(1)
	}
	t.postRecentActivity()
	return signIn, t.err
}

func lines(text string) []string { return strings.Split(strings.TrimSpace(text), "\n") }

func (t *team) recordError(doing string, err error) {
	if t.err == nil && err != nil {
		t.err = fmt.Errorf("%s: %w", doing, err)
	}
}

func (t *team) operate(cmd chat.Command) chat.Result {
	if t.err != nil {
		return chat.Result{}
	}
	r, err := t.cluster.Operate(t.ctx, cmd)
	t.recordError(chat.InfoOf(cmd).Name, err)
	return r
}

// setName sets the team's name. It retries until the new cluster has a leader and has activated its feature level.
func (t *team) setName() {
	for {
		_, err := t.cluster.Operate(t.ctx, chat.Set{Name: "team-name", Value: "Lantern Maps"})
		if err == nil || t.ctx.Err() != nil {
			t.recordError("wait for the cluster", err)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (t *team) addPeople() {
	for i, person := range strings.Split(people, ",") {
		name, shown, _ := strings.Cut(strings.TrimSpace(person), " ")
		account := chat.ImportAccount{Source: "sample " + name, Name: name, Role: chat.AsMember, DisplayName: shown,
			Title: titles[i%len(titles)]}
		t.people = append(t.people, t.operate(account).UID)
		if t.err == nil && t.password != "" { // otherwise the web app shows the account as unclaimed
			t.recordError("set a password", operator.ResetPassword(t.ctx, t.dir, name, t.password))
		}
		progress.From(t.ctx).Add(1)
	}
	t.alertsUID = t.operate(chat.ImportAccount{Source: "sample monitor", Name: "monitor", Role: chat.AsLabel}).UID
	t.operate(chat.SetRole{Name: visitor, Admin: true})
}

// A room's position in the list determines its members and whether it has unread messages. Each constant is a number of
// rooms from the top.
const (
	roomsWithEveryone = 6
	roomsWithUnread   = 22
	roomsJoined       = 32 // rooms that the visitor is a member of
)

func (t *team) addRoom(place int, paragraph []string) {
	name, topic, _ := strings.Cut(paragraph[0], " ")
	name, private := strings.CutSuffix(name, "*")
	others := slices.Clone(t.people[1:])
	if place >= roomsWithEveryone {
		t.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		others = others[:4+t.random.IntN(16)]
	}
	id := t.operate(chat.BeginImport{Source: "sample " + name, Name: name, Private: private}).Conversation
	messages := t.history(id, name, others, paragraph[1:])
	if t.err == nil {
		_, err := t.cluster.Messages(t.ctx, messages)
		t.recordError("fill "+name, err)
	}
	room := chat.FinishImport{Conversation: id, Name: name, Topic: topic, Members: others,
		Owners: []chat.UID{others[0]}}
	if place < roomsJoined {
		room.Members = append(room.Members, t.people[0])
	}
	if place < roomsJoined && place%3 == 0 {
		room.Owners = append(room.Owners, t.people[0])
	}
	t.operate(room)
	if place < roomsWithUnread {
		read := max(0, len(messages)-9-t.random.IntN(6))
		t.readMarks = append(t.readMarks, chat.MarkRead{In: chat.Where{ID: id}, Seq: uint64(read), Back: true})
	}
	if name == "#announcements" {
		t.operate(chat.SetRoomOption{Room: chat.Where{ID: id}, Option: chat.AutoJoin, On: true})
	}
}

// history converts a room's conversations to messages, and picks two authors for each conversation.
func (t *team) history(
	id chat.ConversationID, name string, authors []chat.UID, conversations []string,
) (list []chat.ImportMessage) {
	for i, conversation := range conversations {
		date := halfDaysAgo(len(conversations) - i).Add(time.Duration(t.random.IntN(160)) * time.Minute)
		conversation, isThread := strings.CutPrefix(conversation, "> ")
		texts := strings.Split(conversation, " | ")
		two := t.random.Perm(len(authors))[:2]
		root := uint64(len(list) + 1)
		for j, text := range texts {
			m := chat.ImportMessage{Conversation: id, Seq: uint64(len(list) + 1), Author: authors[two[j%2]], Body: text,
				Date: date.Add(time.Duration(3*j) * time.Minute).UnixMilli()}
			switch {
			case name == "#alerts":
				m.Author = t.alertsUID
			case name == "#announcements":
				m.Author = authors[0]
			case isThread && j == 0:
				m.OpensThread = true
			case isThread:
				m.Root = root
				m.Placement = chat.InThread
				m.EndsThread = j == len(texts)-1
			case j == len(texts)-1 && i%2 == 0:
				m.Reactions = []chat.ImportedReaction{{Emoji: "👍", By: authors[:1+t.random.IntN(4)]}}
			}
			list = append(list, m)
		}
	}
	return list
}

// halfDaysAgo returns the start of a past morning or afternoon at work. 1 is yesterday afternoon.
func halfDaysAgo(n int) time.Time {
	year, month, day := time.Now().Date()
	return time.Date(year, month, day-(n+1)/2, 9+5*(n%2), 0, 0, 0, time.Local)
}
