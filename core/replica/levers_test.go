package replica_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

// A judge of histories needs the place in the log of every answer, whatever it says: of a command
// its own entry, of all else what had been applied. Each case leads to one code, and says whether
// it has an entry of its own.
func TestEveryAnswerHasItsPosition(t *testing.T) {
	tier.Slow(t)
	type setting = func(*chat.Settings)
	passwords := func(s *chat.Settings) { s.OpenAuth = false }
	two := func(a *alone) (ada, bob *person) { return a.signup(1, "ada"), a.signup(2, "bob") }
	login := func(a *alone, n byte, name string, takeover bool) replica.Reply {
		p := device(n)
		return a.do(p, chat.Login{Name: name, Token: chat.Token(p.tok), Takeover: takeover})
	}
	say := func(a *alone, p *person, to, body string) replica.Reply {
		return a.do(p, chat.Send{To: to, Body: body})
	}
	cases := []struct {
		code  string
		entry bool
		set   setting
		do    func(a *alone) replica.Reply
	}{
		{"", true, nil, func(a *alone) replica.Reply { ada, _ := two(a); return say(a, ada, "bob", "hi") }},
		{"", false, nil, func(a *alone) replica.Reply { ada, _ := two(a); return a.ask(ada, replica.List{}) }},
		{"", false, nil, func(a *alone) replica.Reply { ada, _ := two(a); return a.ask(ada, replica.Whoami{}) }},
		{"", false, nil, func(a *alone) replica.Reply { ada, _ := two(a); return a.ask(ada, replica.History{With: "bob"}) }},
		{"", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.call(replica.Call{Device: ada.dev, Token: ada.tok, Query: replica.List{}, Stale: true})
		}},
		{"E_NO_SUCH_USER", true, nil, func(a *alone) replica.Reply { ada, _ := two(a); return say(a, ada, "cat", "hi") }},
		{"E_NO_SUCH_USER", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.ask(ada, replica.History{With: "cat"})
		}},
		{"E_NOT_MEMBER", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.ask(ada, replica.History{Members: [2]chat.UID{77, 78}})
		}},
		{"E_NAME_TAKEN", true, nil, func(a *alone) replica.Reply {
			two(a)
			p := device(3)
			return a.do(p, chat.Signup{Name: "ADA", Token: chat.Token(p.tok)})
		}},
		{"E_BAD_NAME", true, nil, func(a *alone) replica.Reply {
			p := device(3)
			return a.do(p, chat.Signup{Name: "a b", Token: chat.Token(p.tok)})
		}},
		{"E_REGISTRATION_CLOSED", true, func(s *chat.Settings) { s.ClosedRegistration = true }, func(a *alone) replica.Reply {
			p := device(3)
			return a.do(p, chat.Signup{Name: "cat", Token: chat.Token(p.tok)})
		}},
		{"E_DEVICE_IN_USE", true, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.do(ada, chat.Login{Name: "bob", Token: chat.Token(ada.tok)})
		}},
		{"E_LOGGED_IN_ELSEWHERE", true, nil, func(a *alone) replica.Reply { two(a); return login(a, 3, "ada", false) }},
		{"E_FENCED", true, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			login(a, 3, "ada", true)
			return say(a, ada, "bob", "hi")
		}},
		{"E_FENCED", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			login(a, 3, "ada", true)
			return a.ask(ada, replica.List{})
		}},
		{"E_TOO_MANY_DEVICES", true, func(s *chat.Settings) { s.MultiLogin, s.MaxDevices = true, 1 }, func(a *alone) replica.Reply {
			two(a)
			return login(a, 3, "ada", false)
		}},
		{"E_RECREATED", true, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.do(ada, chat.Send{To: "bob", ToUID: 999, Body: "hi"})
		}},
		{"E_EMPTY", true, nil, func(a *alone) replica.Reply { ada, _ := two(a); return say(a, ada, "bob", "") }},
		{"E_BAD_TEXT", true, nil, func(a *alone) replica.Reply { ada, _ := two(a); return say(a, ada, "bob", "\xff") }},
		{"E_TOO_LARGE", true, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return say(a, ada, "bob", strings.Repeat("x", 16<<10+1))
		}},
		{"E_TOO_LARGE", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return say(a, ada, "bob", strings.Repeat("x", chat.MaxCommand))
		}},
		{"E_QUEUE_FULL", true, func(s *chat.Settings) { s.MaxQueue = 1 }, func(a *alone) replica.Reply {
			ada, _ := two(a)
			say(a, ada, "bob", "one")
			return say(a, ada, "bob", "two")
		}},
		{"E_SEQ_REUSED", true, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			say(a, ada, "bob", "one")
			ada.next--
			return a.do(ada, chat.Void{})
		}},
		{"E_SEQ_GAP", false, nil, func(a *alone) replica.Reply { ada, _ := two(a); ada.next = 9; return say(a, ada, "bob", "hi") }},
		{"E_WINDOW", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			say(a, ada, "bob", "one")
			say(a, ada, "bob", "two") // confirms the first
			ada.next = 2
			return say(a, ada, "bob", "one")
		}},
		{"E_NO_SESSION", false, nil, func(a *alone) replica.Reply { return say(a, device(7), "bob", "hi") }},
		{"E_NO_SESSION", false, nil, func(a *alone) replica.Reply { return a.ask(device(7), replica.List{}) }},
		{"E_OTHER_HISTORY", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			return a.call(replica.Call{Device: ada.dev, Token: ada.tok, Pos: replica.Pos{Epoch: 2}, Query: replica.List{}})
		}},
		{"E_BAD_PASSWORD", false, passwords, func(a *alone) replica.Reply {
			two(a)
			a.wrong = true
			return login(a, 3, "ada", true)
		}},
		{"E_BUSY", false, passwords, func(a *alone) replica.Reply { two(a); a.busy = true; return login(a, 3, "ada", true) }},
		{"E_RATE", false, func(s *chat.Settings) { s.SendPerSec, s.SendBurst = 5, 1 }, func(a *alone) replica.Reply {
			ada, _ := two(a)
			say(a, ada, "bob", "one")
			return say(a, ada, "bob", "two")
		}},
		{"E_NO_SPACE", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			a.step(replica.Disk{Free: 1})
			return say(a, ada, "bob", "hi")
		}},
		{"E_BAD_CHANGE", false, nil, func(a *alone) replica.Reply {
			two(a)
			a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
			return a.call(replica.Call{Query: removal(1)})
		}},
		{"E_OLDER_SERVER", false, nil, func(a *alone) replica.Reply {
			two(a)
			return a.call(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
		}},
		{"E_TOO_MANY_GUESSES", false, passwords, func(a *alone) replica.Reply {
			two(a)
			a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
			a.wrong = true
			for range 10 {
				login(a, 3, "ada", true)
			}
			return login(a, 3, "ada", true)
		}},
		{"E_SHORT_PASSWORD", false, passwords, func(a *alone) replica.Reply {
			p := device(3)
			return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Short: true,
				Command: chat.Signup{Name: "cat", Token: chat.Token(p.tok)}})
		}},
		{"E_YOURSELF", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Block{Name: "ada"}) }},
		{"E_NOT_ADMIN", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Suspend{Name: "bob"}) }},
		{"E_BAD_SETTING", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.Set{Name: "colour"}) }},
		{"E_DAILY_LIMIT", true, func(s *chat.Settings) { s.SendPerSec = 5 }, func(a *alone) replica.Reply {
			ada := administrator(a)
			a.do(ada, chat.Set{Name: "daily-bytes", Value: "1"})
			return say(a, ada, "bob", "hi")
		}},
		{"E_NO_PASSWORDS", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.CreateReset{Name: "bob"}) }},
		{"E_BAD_RESET", true, passwords, func(a *alone) replica.Reply { return a.do(administrator(a), chat.CreateReset{Name: "bob"}) }},
		{"E_NO_SUCH_RESET", true, passwords, func(a *alone) replica.Reply { newest(a); return a.useReset(3, "here", chat.InviteHash{1}) }},
		{"E_BAD_PROOF", true, passwords, signInAfter(chat.Proof{Refusal: chat.BadProof})},
		{"E_PROOF_SPENT", true, passwords, signInAfter(chat.Proof{Refusal: chat.ProofSpent})},
		{"E_PROVIDER_AWAY", true, passwords, signInAfter(chat.Proof{Refusal: chat.ProviderAway})},
		{"E_NOT_ADMITTED", true, passwords, signInAfter(chat.Proof{Claims: chat.Claims{Subject: "eve"}})},
		{"E_NO_PROVIDER", true, passwords, func(a *alone) replica.Reply { newest(a); return a.call(signInCall(3, chat.ByProvider)) }},
		{"E_NAME_NEEDED", false, passwords, func(a *alone) replica.Reply {
			a.setProvider(1)
			a.provider.confirm = true
			return a.call(signInCall(3, chat.ByProvider))
		}},
		{"E_NOT_APPROVED", false, passwords, func(a *alone) replica.Reply { newest(a); return a.call(signInCall(3, chat.ByApproval)) }},
		{"E_PROOF_NEEDED", true, passwords, func(a *alone) replica.Reply { return a.do(newest(a), chat.ApproveDevice{}) }},
		{"E_LINK_NEEDED", true, passwords, func(a *alone) replica.Reply {
			return a.do(a.setProvider(1), chat.Set{Name: "company-sign-in", Value: "required"})
		}},
		{"E_OTHER_IDENTITY", true, passwords, func(a *alone) replica.Reply {
			ada := a.setProvider(1)
			return a.call(replica.Call{Device: ada.dev, Token: ada.tok, DSeq: ada.next, Secret: true, Way: chat.ByProvider, Command: chat.Prove{}})
		}},
		{"E_COMPANY_SIGN_IN", true, passwords, func(a *alone) replica.Reply {
			ada := a.setProvider(1)
			a.call(signInCall(3, chat.ByProvider))
			return a.do(ada, chat.ResetPassword{Name: "cy"})
		}},
		{"E_CODE_NEEDED", true, passwords, provesTimes(1, chat.Proof{})},
		{"E_CODE_USED", true, passwords, provesTimes(2, chat.Proof{Way: chat.ByCode, Counter: 1})},
		{"E_BAD_CODE", true, passwords, provesTimes(5, chat.Proof{Way: chat.ByCode, Refusal: chat.BadCode})},
		{"E_CODES_LOCKED", true, passwords, provesTimes(6, chat.Proof{Way: chat.ByCode, Refusal: chat.BadCode})},
		{"E_TOO_MANY_PASSKEYS", true, passwords, addsManyPasskeys},
		{"E_NO_SUCH_FACTOR", true, passwords, func(a *alone) replica.Reply { return a.do(enrolled(a), chat.RemoveFactor{}) }},
		{"E_FACTOR_NEEDED", true, passwords, func(a *alone) replica.Reply {
			ada := newest(a)
			a.operator(chat.Set{Name: "second-factor", Value: "required"})
			return a.showFactor(ada, chat.Login{Name: "ada"}, chat.Proof{})
		}},
		{"E_BAD_INVITE", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.CreateInvite{}) }},
		{"E_SUSPENDED", true, nil, func(a *alone) replica.Reply {
			a.do(administrator(a), chat.Suspend{Name: "bob"})
			return login(a, 3, "bob", true)
		}},
		{"E_PAUSED", true, nil, func(a *alone) replica.Reply {
			a.do(administrator(a), chat.CreateBot{Name: "ci", Hash: chat.InviteHash{1}})
			a.operator(chat.Suspend{Name: "ada"})
			return login(a, 3, "ci", true)
		}},
		{"E_INVITE_NEEDED", true, func(s *chat.Settings) { s.InviteOnly = true }, func(a *alone) replica.Reply {
			p := device(3)
			return a.do(p, chat.Signup{Name: "cat", Token: chat.Token(p.tok)})
		}},
		{"E_NO_SUCH_INVITE", true, nil, func(a *alone) replica.Reply {
			newest(a)
			p := device(3)
			return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Invite: chat.InviteHash{1},
				Command: chat.Signup{Name: "cat", Token: chat.Token(p.tok)}})
		}},
		{"E_NO_SUCH_ROOM", true, nil, func(a *alone) replica.Reply { return say(a, newest(a), "#ops", "hi") }},
		{"E_NOT_ALLOWED", true, nil, func(a *alone) replica.Reply {
			return a.do(newest(a), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: chat.General}})
		}},
		{"E_UNSENT", true, nil, func(a *alone) replica.Reply {
			ada, unsend := newest(a), chat.Unsend{In: chat.Where{Name: "bob"}, Seq: 1}
			a.apply(ada, chat.Send{To: "bob", Body: "hi"}, unsend)
			return a.do(ada, unsend)
		}},
		{"E_NOT_BLOCKED", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Unblock{Name: "bob"}) }},
		{"E_BLOCKED", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			a.do(ada, chat.Block{Name: "bob"})
			return say(a, ada, "bob", "hi")
		}},
		{"E_NO_SUCH_MESSAGE", true, nil, func(a *alone) replica.Reply {
			return a.do(newest(a), chat.Send{To: "bob", Body: "hi", ReplyTo: 1})
		}},
		{"E_BAD_EMOJI", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			say(a, ada, "bob", "hi")
			return a.do(ada, chat.React{In: chat.Where{Name: "bob"}, Seq: 1, Emoji: ":tada:"})
		}},
		{"E_TOO_MANY_REACTIONS", true, nil, func(a *alone) replica.Reply {
			ada, in := administrator(a), chat.Where{Name: "bob"}
			a.apply(ada, chat.Set{Name: "max-reactions", Value: "1"}, chat.Send{To: "bob", Body: "hi"}, chat.React{In: in, Seq: 1, Emoji: "👍"})
			return a.do(ada, chat.React{In: in, Seq: 1, Emoji: "🎉"})
		}},
		{"E_POLL_HAS_VOTES", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			in := chat.Where{Name: "bob"}
			a.apply(ada, chat.Send{To: "bob", Body: "Poll: Lunch?\n1. Pizza\n2. Sushi"}, chat.React{In: in, Seq: 1, Emoji: "2️⃣"})
			return a.do(ada, chat.Edit{In: in, Seq: 1, Body: "Poll: Lunch?\n1. Pizza\n2. Tacos"})
		}},
		{"E_IS_REPLY", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			a.apply(ada, chat.Send{To: "bob", Body: "root"}, chat.Send{To: "bob", Body: "reply", ReplyTo: 1, Placement: chat.InThread})
			return a.do(ada, chat.Follow{In: chat.Where{Name: "bob"}, Seq: 2})
		}},
		{"E_BAD_GROUP", true, nil, func(a *alone) replica.Reply { return say(a, newest(a), "ada,bob", "hi") }},
		{"E_TOO_MANY_NAMES", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
			for i := range chat.MaxOldNames {
				a.apply(ada, chat.ConfigureRoom{Op: chat.RenameRoom, Room: ops, Name: "#" + strconv.Itoa(i)})
			}
			return a.do(ada, chat.ConfigureRoom{Op: chat.RenameRoom, Room: ops, Name: "#more"})
		}},
		{"E_NO_SUCH_FILE", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.DropFile{File: 1}) }},
		{"E_BAD_FILE", true, nil, func(a *alone) replica.Reply {
			ada, f := uploaded(a)
			return a.do(ada, chat.SetPhoto{File: f.ID})
		}},
		{"E_QUOTA", false, func(s *chat.Settings) { s.FileQuota = 1000 }, func(a *alone) replica.Reply {
			ada, _ := uploaded(a)
			return a.ask(ada, replica.MayUpload{Size: 1})
		}},
		{"E_FILE_LOST", false, nil, func(a *alone) replica.Reply {
			ada, f := uploaded(a)
			clear(a.files.good[0])
			a.wait(5 * time.Second)
			return a.ask(ada, replica.OpenFile{ID: f.ID})
		}},
		{"E_BUCKET", false, nil, func(a *alone) replica.Reply {
			ada, _ := uploaded(a)
			a.files.fails = func(_ int, j replica.FileJob) bool { return j.Bucket != "" }
			a.call(replica.Call{Query: replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}}})
			return a.ask(ada, uploadOf("b"))
		}},
		{"E_BAD_EMOJI_NAME", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.AddEmoji{}) }},
		{"E_EMOJI_TAKEN", true, nil, func(a *alone) replica.Reply { return a.do(withEmoji(a, "e"), chat.AddEmoji{Name: "e"}) }},
		{"E_NO_SUCH_EMOJI", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.RemoveEmoji{Name: "e"}) }},
		{"E_BAD_NOTIFY_SETTING", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.SetNotify{Parts: 255}) }},
		{"E_BAD_SCHEDULE", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Schedule{}) }},
		{"E_BAD_TIME", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Schedule{Kind: chat.Reminder, Due: 1}) }},
		{"E_GONE", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.ManageScheduled{ID: 1}) }},
		{"E_TOO_MANY_SCHEDULED", true, nil, func(a *alone) replica.Reply {
			ada := administrator(a)
			reminder := chat.Schedule{Kind: chat.Reminder, Due: 366 * 24 * 3600 * 1000, Body: "x"}
			a.apply(ada, chat.Set{Name: "max-scheduled", Value: "1"}, reminder)
			return a.do(ada, reminder)
		}},
		{"E_NO_SUCH_USER_GROUP", true, nil, func(a *alone) replica.Reply {
			return a.do(newest(a), chat.ChangeUserGroup{Op: chat.AddToUserGroup, Name: "oncall"})
		}},
		{"E_BAD_CHOICE", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.SetChoice{}) }},
		{"E_TOO_MANY_CHOICES", true, nil, func(a *alone) (r replica.Reply) {
			ada := newest(a)
			for i := range chat.MaxChoices + 1 {
				r = a.do(ada, chat.SetChoice{Key: fmt.Sprint(i), Value: "1"})
			}
			return r
		}},
		{"E_NO_SUCH_SECTION", true, nil, func(a *alone) replica.Reply {
			return a.do(newest(a), chat.ChangeSidebar{Op: chat.DeleteSection})
		}},
		{"E_SIDEBAR_FULL", true, nil, func(a *alone) (r replica.Reply) {
			ada := newest(a)
			for range 51 {
				r = a.do(ada, chat.ChangeSidebar{Op: chat.CreateSection, Name: "Work"})
			}
			return r
		}},
		{"E_BAD_SUBSCRIPTION", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.Subscribe{}) }},
		{"E_PUSH_HOST", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), subscription("https://push.test/a")) }},
		{"E_PUSH_OFF", true, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			a.call(replica.Call{Query: replica.Operate{Command: chat.Set{Name: "push", Value: "off"}}})
			return a.do(ada, chat.AskPushKey{})
		}},
		{"E_NOT_SUBSCRIBED", false, nil, func(a *alone) replica.Reply { return a.ask(newest(a), replica.TryNotify{}) }},
		{"E_PUSH_FAILED", false, nil, func(a *alone) replica.Reply {
			ada := newest(a)
			a.step(spareKey)
			a.apply(ada, chat.AskPushKey{})
			a.apply(ada, subscription("https://web.push.apple.com/a"))
			a.push.answer = always(replica.Failed)
			return a.ask(ada, replica.TryNotify{})
		}},
		{"E_MAIL_OFF", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.SetEmail{}) }},
		{"E_NO_SUCH_CONFIRMATION", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.ConfirmEmail{}) }},
		{"E_BAD_EMAIL", true, nil, setsEmail("ada", 1)},
		{"E_TOO_MANY_EMAILS", true, nil, setsEmail("ada@example.org", 6)},
		{"E_BAD_RETENTION", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.SetRetention{}) }},
		{"E_NO_SUCH_REPORT", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.DismissReport{}) }},
		{"E_NOT_CONFIRMED", true, nil, func(a *alone) replica.Reply {
			ada := administrator(a)
			return a.do(ada, chat.DeleteRoom{Room: a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops}).Conversation})
		}},
		{"E_TOO_MANY_REPORTS", true, nil, func(a *alone) (r replica.Reply) {
			ada, cat := newest(a), a.signup(3, "cat")
			for seq := range uint64(51) {
				say(a, ada, "cat", "hi")
				r = a.do(cat, chat.ReportMessage{In: chat.Where{Name: "ada"}, Seq: seq + 1})
			}
			return r
		}},
		{"E_BAD_TOKEN", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.CreateBot{Name: "ci"}) }},
		{"E_NOT_A_BOT", true, nil, func(a *alone) replica.Reply { return a.do(administrator(a), chat.SetBotToken{Name: "bob"}) }},
		{"E_IS_BOT", true, nil, func(a *alone) replica.Reply {
			ada := administrator(a)
			a.apply(ada, chat.CreateBot{Name: "ci", Hash: hookHash})
			return a.do(ada, chat.ResetPassword{Name: "ci"})
		}},
		{"E_BAD_HANDOVER", true, nil, func(a *alone) replica.Reply {
			admin := administrator(a)
			return a.do(admin, chat.Offboard{Name: "bob", UID: a.do(admin, chat.Resume{Name: "bob"}).Result.UID, To: "nobody"})
		}},
		{"E_NO_SUCH_HOOK", true, nil, func(a *alone) replica.Reply { return a.do(newest(a), chat.RevokeHook{ID: 1}) }},
		{"E_TOO_MANY_HOOKS", true, nil, func(a *alone) (r replica.Reply) {
			ada := administrator(a)
			for i := range byte(21) {
				r = a.do(ada, chat.CreateHook{Room: chat.Where{Name: chat.General}, Name: "ci", Hash: chat.InviteHash{1, i}})
			}
			return r
		}},
		{"E_NO_SUCH_COMMAND", true, nil, func(a *alone) replica.Reply {
			return a.do(administrator(a), chat.Interact{In: chat.Where{Name: chat.General}, Command: "/deploy"})
		}},
		{"E_INTERACTION_EXPIRED", true, nil, func(a *alone) replica.Reply {
			return a.do(administrator(a), chat.HandleInteraction{ID: 1, Step: chat.ClaimInteraction})
		}},
		{"E_BAD_BLOCKS", true, nil, func(a *alone) replica.Reply {
			a.apply(administrator(a), chat.CreateBot{Name: "ci", Hash: hookHash})
			return a.call(replica.Call{Query: replica.Post{Hash: hookHash, Command: chat.Send{To: "ada", Body: "hi", Blocks: "\xff"}}})
		}},
		{"E_BAD_IMPORT", true, nil, func(a *alone) replica.Reply {
			newest(a)
			return a.call(replica.Call{Query: replica.Operate{Command: chat.BeginImport{}}})
		}},
		{"E_NOT_LEADER", false, nil, func(a *alone) replica.Reply {
			ada, _ := two(a)
			a.step(replica.Resign{})
			return say(a, ada, "bob", "hi")
		}},
	}
	met := []string{"E_ROOM_FULL", "E_TOO_MANY_ROOMS", "E_TOO_LATE"}                     // in core/chat: they need a thousand members or rooms, or a day
	met = append(met, "E_TOO_MANY_OWN_INVITES")                                          // and 200 invites
	met = append(met, "E_BAD_DOMAIN", "E_NO_DOMAIN", "E_ORDER_ENDED", "E_ORDER_NOT_DUE") // and no client can give the commands of a domain
	met = append(met, "E_USER_GROUP_FULL", "E_TOO_MANY_USER_GROUPS")                     // and these need many accounts or groups
	// These need a message with buttons, or a hundred commands. The simulator's topic for buttons reaches them.
	met = append(met, "E_BOT_UNAVAILABLE", "E_MESSAGE_CHANGED", "E_NO_SUCH_BUTTON", "E_TOO_MANY_COMMANDS", "E_TOO_MANY_INTERACTIONS",
		"E_BAD_VALUE", "E_FORM_BUSY", "E_ITEM_GONE")
	for _, c := range cases {
		a := start(t, c.set)
		r := c.do(a)
		met = append(met, c.code)
		applied := a.m.Status().Applied
		switch {
		case r.Code != c.code:
			t.Errorf("%q: answered %q", c.code, r.Code)
		case r.Pos.Epoch != 1 || r.Pos.Index == 0 || r.Pos.Index > applied:
			t.Errorf("%q at %+v, with %d applied", c.code, r.Pos, applied)
		}
		before := len(a.replies) - 1
		for _, earlier := range a.replies[:before] {
			if c.entry && !r.Replayed && earlier.Pos.Index >= r.Pos.Index {
				t.Errorf("%q at %d, which is no entry of its own", c.code, r.Pos.Index)
			}
		}
		if r.Replayed && r.Pos != a.replies[before-1].Pos {
			t.Errorf("%q at %+v, want that of the command: %+v", c.code, r.Pos, a.replies[before-1].Pos)
		}
	}
	// E_UNAVAILABLE needs a majority that is lost, E_TOO_MANY_BLOCKED a thousand accounts, E_TOO_MANY_INVITES as many invites,
	// E_REPLICAS_DIFFER other replicas, E_RETRY two commands at once, those of a search an index;
	// the rest are a client's own. The simulator holds every reply to the same (checks.positions).
	others := []string{"E_BAD_SEARCH", "E_NO_SEARCH", "E_UNAVAILABLE", "E_TOO_MANY_BLOCKED", "E_TOO_MANY_INVITES", "E_RETRY", "E_REPLICAS_DIFFER", "E_TIMEOUT", "E_VOIDED", "E_MISUSE", "E_OUTDATED"}
	for _, code := range codesInCore(t) {
		if !slices.Contains(met, code) && !slices.Contains(others, code) {
			t.Errorf("no case leads to %s", code)
		}
	}
}

// newest is ada, beside bob, where the newest rules are in force.
func newest(a *alone) *person {
	ada := a.signup(1, "ada")
	a.signup(2, "bob")
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.call(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
	a.wait(2 * time.Second)
	return ada
}

// administrator is the same, after an operator has given her that role.
func administrator(a *alone) *person {
	ada := newest(a)
	a.call(replica.Call{Query: replica.Operate{Command: chat.SetRole{Name: "ada", Admin: true}}})
	return ada
}

func codesInCore(t *testing.T) (codes []string) {
	t.Helper()
	for _, room := range []string{"../chat", "../session", "."} {
		files, err := filepath.Glob(room + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
					if s, _ := strconv.Unquote(l.Value); strings.HasPrefix(s, "E_") {
						codes = append(codes, s)
					}
				}
				return true
			})
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// What a feed says names the incarnation of the account and a place in the log: the grant, each
// event, the end.
func TestFeedsNameTheirAccount(t *testing.T) {
	a := start(t, nil)
	ada, bob := a.signup(1, "ada"), a.signup(2, "bob")
	uid := a.ask(bob, replica.Whoami{}).Identity.UID
	a.step(replica.Attach{Conn: 9, Sub: 3, Device: bob.dev, Token: bob.tok, FromCursor: true})
	a.do(ada, chat.Send{To: "bob", Body: "hi"})
	p := device(3)
	in := a.do(p, chat.Login{Name: "bob", Token: chat.Token(p.tok), Takeover: true})
	a.wait(time.Second)
	if len(a.attached) != 1 || len(a.pushes) != 1 || len(a.closed) != 1 {
		t.Fatalf("%d attached, %d pushes, %d closed, want one each", len(a.attached), len(a.pushes), len(a.closed))
	}
	if uid == 0 || a.attached[0].UID != uid || a.pushes[0].Event.Account != uid || in.Result.UID != uid {
		t.Errorf("uid %d: attached as %d, event of %d, login %d", uid, a.attached[0].UID, a.pushes[0].Event.Account, in.Result.UID)
	}
	for what, pos := range map[string]replica.Pos{"attached": a.attached[0].Pos, "push": a.pushes[0].Pos, "closing": a.closed[0].Pos} {
		if pos.Epoch != 1 || pos.Index == 0 {
			t.Errorf("%s at %+v", what, pos)
		}
	}
}
