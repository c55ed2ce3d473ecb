package main

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/realnet"
)

// details are what a sentence about a code may name.
type details struct {
	name    string // the account that was asked for
	label   string // the device that is in use
	since   int64  // its login, Unix milliseconds
	date    int64  // E_RECREATED: when the earlier account was deleted
	afterMs int64  // worth asking again then
	why     error  // what a server said about it, or nil
	room    string // the room that was asked for, unless name is one
	seq     uint64 // the message
}

// sentence is what a code means to people; {name} and the like are filled in from details.
type sentence struct {
	exit int
	text string
	hint string
}

// sentences has one for every code there is; a test walks core for those that are missing.
var sentences = map[string]sentence{
	"E_BAD_NAME": {exitData, "{name} is not a name", "a name is 1 to 32 ASCII letters, digits, '.', '_' or '-', and begins with a letter or digit"},
	"E_BAD_TEXT": {exitData, "the message is not valid UTF-8 without NUL", ""},
	"E_EMPTY":    {exitData, "the message is empty", ""},
	"E_TOO_LARGE": {exitData, "the message is larger than the cluster takes",
		"split it, or send each line of standard input with --lines"},

	"E_NO_SUCH_MESSAGE": {exitData, "there is no such message to answer", "parley history {conv} shows the numbers"},

	"E_NO_SUCH_USER": {exitNoSuch, "no such user {name}", "parley list shows all names"},
	"E_RECREATED": {exitNoSuch, "{name} is no longer the account you meant: it was deleted on {date} and the name taken again",
		"parley send again reaches the new account"},

	"E_NOT_LEADER":  {exitNotApplied, "no server leads at the moment", "parley status shows all servers"},
	"E_UNAVAILABLE": {exitNotApplied, "no majority of the servers can be reached", "parley status shows all servers"},
	"E_RATE":        {exitNotApplied, "too much at once", "ask again in {after}"},
	"E_BUSY":        {exitNotApplied, "the servers are busy", "ask again in {after}"},
	"E_NO_SPACE":    {exitNotApplied, "the servers have no space left", "whoever runs them must make room"},
	"E_REPLICAS_DIFFER": {exitNotApplied, "the servers hold different data, and none of them is known to be right",
		"whoever runs them must start those that are down, or say who is right: parleyd condemn --help"},
	"E_OLDER_SERVER": {exitNotApplied, "a server of this cluster is too old for this: {why}", "whoever runs the servers can upgrade it"},
	"E_QUEUE_FULL":   {exitNotApplied, "the queue of {name} is full", "it takes messages again when some are read"},
	"E_TIMEOUT":      {exitNotApplied, "no answer in time", "parley status shows all servers"},
	"E_VOIDED":       {exitNotApplied, "given up: it never was applied, and never will be", ""},
	"E_RETRY":        {exitNotApplied, "the account changed while it was asked", "run the command again"},

	"E_SEQ_REUSED": {exitUnknown, "nobody can say whether this was done: it was pending in a profile that comes from a backup",
		"parley history shows whether a message is there; if not, send it again"},
	"E_SEQ_GAP": {exitBug, "the cluster has forgotten what it acknowledged to this device", "parley login from a new profile"},
	"E_MISUSE":  {exitBug, "the outbox does not know this number", "this is a bug in parley"},
	"E_WINDOW":  {exitBug, "this device sent too many commands without waiting for answers", "this is a bug in parley"},

	"E_NAME_TAKEN": {exitTaken, "the name {name} is taken", "parley login {bare}, if it is yours"},

	"E_OTHER_HISTORY": {exitProtocol, "the cluster was restored to a time before what this device has seen", "parley login from a new profile"},

	"E_BAD_PASSWORD":        {exitRefused, "wrong password", ""},
	"E_TOO_MANY_GUESSES":    {exitRefused, "too many wrong passwords", "try again in {after}; devices that are logged in go on working"},
	"E_NO_SESSION":          {exitRefused, "this device is not logged in any more", "parley login NAME"},
	"E_FENCED":              {exitRefused, "another device has taken over", "parley login NAME --takeover takes it back"},
	"E_REGISTRATION_CLOSED": {exitRefused, "this cluster takes no new accounts", "ask whoever runs it"},
	"E_DEVICE_IN_USE":       {exitRefused, "this device belongs to another account", "parley logout first, or use another --profile"},
	"E_TOO_MANY_DEVICES":    {exitRefused, "the account has too many devices", "log one of them out"},
	"E_BLOCKED":             {exitRefused, "you have blocked {name}, and would get no answer", "parley unblock {bare}"},
	"E_NOT_BLOCKED":         {exitRefused, "{name} is not blocked", "parley block lists who is"},
	"E_TOO_MANY_BLOCKED":    {exitRefused, "you have blocked too many accounts", "parley block lists them, parley unblock NAME ends one"},
	"E_YOURSELF":            {exitRefused, "that is you", ""},
	"E_SHORT_PASSWORD":      {exitRefused, "the password is too short for this cluster", "choose a longer one"},
	"E_NOT_MEMBER":          {exitRefused, "this conversation is not yours", ""},

	"E_INVITE_NEEDED":    {exitRefused, "this cluster takes new accounts only by invite", "ask an administrator for one, then run parley join"},
	"E_NO_SUCH_INVITE":   {exitRefused, "this invite has expired, is used up or was withdrawn", "ask an administrator for a new one"},
	"E_BAD_INVITE":       {exitData, "such an invite cannot be made", "an invite has 1 to 10000 uses, and lasts 365 days at most"},
	"E_TOO_MANY_INVITES": {exitRefused, "the cluster has too many open invites", "wait until some are used up or expire"},
	"E_NOT_ADMIN":        {exitRefused, "only an administrator may do this", "whoever runs a server can make one: parleyd user role NAME admin --data DIR"},
	"E_SUSPENDED":        {exitRefused, "this account is suspended", "ask an administrator to resume it"},

	"E_NO_SUCH_ROOM":   {exitNoSuch, "no such room {room}", "parley room list shows the rooms; a private one needs an invitation from a member"},
	"E_NOT_ALLOWED":    {exitRefused, "only an owner of {room} may do this", "parley room members {conv} shows the owners; if there is none, ask an administrator"},
	"E_ROOM_FULL":      {exitRefused, "{room} is full", "somebody must leave it first; a public room can be read without joining"},
	"E_TOO_MANY_ROOMS": {exitRefused, "the account or the cluster has too many rooms or memberships", "leave or archive a room first"},
	"E_TOO_LATE":       {exitRefused, "a message can be changed or taken back only for a day", "send a correction as a reply"},
	"E_UNSENT":         {exitRefused, "that message was taken back", "it cannot be changed any more; send a new one"},
	"E_BAD_SEARCH":     {exitData, "cannot search for that: {why}", `give a few words; "two words" is a phrase, dep* the beginning of a word`},
	"E_NO_SEARCH":      {exitNotApplied, "the server cannot search now: {why}", "if it stays so, ask whoever runs the servers"},

	"E_BAD_SETTING": {exitData, "there is no such setting, or it cannot have that value", "parleyd set --help lists them"},
	"E_BAD_CHANGE":  {exitRefused, "the servers cannot be changed in that way", "parleyd status shows them"},

	"E_LOGGED_IN_ELSEWHERE": {exitElsewhere, "already logged in on {label} since {since}", "parley login {bare} --takeover ends that one"},
}

// roomSentences replace those of sentences where a room is meant, messageSentences where a message is.
var (
	roomSentences = map[string]sentence{
		"E_NAME_TAKEN": {exitTaken, "there is a room {room} already", "parley room join {conv} joins it if it is public; or choose another name"},
		"E_NOT_MEMBER": {exitRefused, "you are not a member of {room}", "parley room join {conv} joins it"},
	}
	messageSentences = map[string]sentence{
		"E_NO_SUCH_MESSAGE": {exitData, "there is no message {seq} in this conversation", "parley history {conv} shows the numbers"},
		"E_NOT_ALLOWED":     {exitRefused, "message {seq} is not a text that you wrote", "parley history {conv} shows the numbers"},
		"E_TOO_LARGE":       {exitData, "the text is larger than the cluster takes", "shorten it"},
		"E_RETRY":           {exitNotApplied, "message {seq} was only just written", "run the command again"},
	}
)

// refusal is the problem for a code of the cluster's.
func refusal(class session.Class, code string, d details) *problem {
	if p := obstacle(d.why); p != nil && (code == "E_UNAVAILABLE" || code == "E_NOT_LEADER" || code == "E_TIMEOUT") {
		p.code, p.class = code, className(class)
		return p
	}
	s, ok := sentences[code]
	if !ok { // of a newer server
		s = sentence{exitRefused, "refused: " + code, ""}
	}
	if d.room == "" && chat.IsRoom(d.name) {
		d.room = d.name
	}
	if d.room != "" {
		s = cmp.Or(roomSentences[code], s)
	}
	if code == "E_NO_SUCH_ROOM" && chat.ParseWhere(d.room).ID != 0 {
		s.hint = "nobody can write in an archived room; parley room list --mine shows those that you are in"
	}
	if d.seq != 0 {
		s = cmp.Or(messageSentences[code], s)
	}
	var limit *realnet.LimitError
	if errors.As(d.why, &limit) {
		s.hint = "try again later. " + limit.Error()
	}
	return &problem{exit: s.exit, code: code, class: className(class), text: d.fill(s.text), hint: d.fill(s.hint),
		where: d.fill("{label} since {since}")}
}

// judge makes a problem of what was refused.
func judge(o realnet.Outcome, d details) error {
	var none *realnet.NotAppliedError
	switch {
	case errors.As(o.Err, &none):
		d.afterMs, d.why = none.AfterMs, none.Cause
		return refusal(session.NotApplied, none.Code, d)
	case o.Err != nil:
		return o.Err
	case o.Reply.Code != "":
		d.label, d.since, d.date = o.Reply.Result.Label, o.Reply.Result.Since, o.Reply.Result.Recreated
		return refusal(o.Reply.Class, o.Reply.Code, d)
	}
	return nil
}

func className(c session.Class) string {
	switch c {
	case session.Rejected:
		return "rejected"
	case session.NotApplied:
		return "not applied"
	}
	return "unknown"
}

func (d details) fill(s string) string {
	after := "a moment"
	if d.afterMs > 0 {
		after = (time.Duration(d.afterMs) * time.Millisecond).String()
	}
	why := "parleyd status names it"
	if d.why != nil {
		why = d.why.Error()
	}
	name := strconv.Quote(d.name)
	if d.name == "" {
		name = "by that name"
	}
	conv := d.name // as a shell takes it
	if d.room != "" {
		conv = "'" + d.room + "'"
	}
	return strings.NewReplacer("{name}", name, "{bare}", d.name, "{label}", strconv.Quote(d.label), "{after}", after, "{why}", why,
		"{room}", d.room, "{conv}", conv, "{seq}", strconv.FormatUint(d.seq, 10),
		"{since}", clock(d.since), "{date}", day(d.date)).Replace(s)
}
