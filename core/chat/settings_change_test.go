package chat

import (
	"strings"
	"testing"
)

// operate applies an operator's command, and demands that the rows give the same state again.
func (w *world) operate(cmd Command) Result {
	w.t.Helper()
	decoded, err := DecodeCommand(EncodeCommand(ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: cmd}))
	if err != nil {
		w.t.Fatalf("%+v: %v", cmd, err)
	}
	w.internal(decoded)
	w.reload()
	return w.out.Result
}

// Every setting but auth takes each value that its description names, and keeps it in the rows.
func TestSetEverySetting(t *testing.T) {
	w := lived(t, multi)
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	w.operated(SetProvider{acme}, OK) // company sign-in can be required once an administrator has used it
	w.operated(SetRole{Name: w.signIn("linked", employee("linked"), OK).Label, Admin: true}, OK)
	w.operated(Set{"backup-recipient", "age1" + strings.Repeat("q", 58)}, OK) // continuous backup needs one
	for i, s := range w.s.Settings().Describe()[1:] {
		for _, value := range strings.Fields(
			strings.NewReplacer(",", "", " or ", " ", " to ", " ").Replace(s.Allowed),
		) {
			equal(t, s.Name, w.operate(Set{s.Name, value}).Code, OK)
			equal(t, s.Name, w.reload().Settings().Describe()[1+i].Value, value)
		}
	}
	w.operate(Set{"max-body", "10"})
	equal(t, "longest body", w.reload().Clone().LongestBody(), 64<<10)
}

// A bad name or value changes nothing, and neither does a member.
func TestSetRefused(t *testing.T) {
	w := newWorld(t)
	for _, c := range []Set{{"auth", "open"}, {"", ""}, {"login-policy", "0"}, {"max-body", "0"}, {"max-body", "many"},
		{"lease", "19"}, {"lease", "9223372036854775807"}} {
		equal(t, c.Name, w.operate(c).Code, BadSetting)
	}
	w.signup("ada")
	w.refused(dev("ada"), Set{"login-policy", "multi"}, NotAdmin)
	equal(t, "settings", w.s.Settings(), DefaultSettings())
}

// A device that was taken over does not come back with multi. With exclusive, who has several devices chooses one.
func TestSetLoginPolicy(t *testing.T) {
	w := newWorld(t)
	w.signup("ada", "bob")
	w.must(dev("phone"), Login{Name: "ada", Takeover: true})
	w.send("bob", "ada", "hi")
	w.heard(dev("phone"), 1)
	w.operate(Set{"login-policy", "multi"})
	equal(t, "closed", w.closed(), "ada")
	equal(t, "cursor", w.s.Whoami(dev("phone")).Cursor, 1)
	w.must(dev("desk"), Login{Name: "ada"})
	w.send("phone", "bob", "both")

	w.operate(SetRole{Name: "ada", Admin: true})
	w.must(dev("phone"), Set{"login-policy", "exclusive"})
	equal(t, "feeds that end", len(w.out.Endings), 2)
	w.send("bob", "ada", "one device goes on")
	w.must(dev("desk"), Login{Name: "ada"})
	w.operate(Set{"login-policy", "exclusive"})
	w.send("desk", "bob", "a repeat fences nobody")
	w.refused(dev("phone"), Void{}, Fenced)
}

// A longer queue takes what waited for room.
func TestSetMaxQueue(t *testing.T) {
	w := newWorld(t, queue(1))
	w.signup("ada", "bob", "cat")
	w.send("ada", "bob", "fills both")
	w.send("ada", "cat", "deferred")
	w.operate(Set{"max-queue", "5"})
	equal(t, "events", len(w.out.Events), 1)
}

// An operator deletes a suspended account. A repeat spares whoever took the name.
func TestOperatorDeletes(t *testing.T) {
	w := newWorld(t)
	w.signup("ada")
	remove := DeleteUser{"ada", w.uid("ada"), 77}
	w.operate(Suspend{"ada"})
	equal(t, "deleted", w.operate(remove).UID, remove.UID)
	equal(t, "date", w.must(dev("new"), Signup{Name: "ada"}).Recreated, 77)
	equal(t, "repeat", w.operate(remove), Result{})
	equal(t, "accounts", w.s.Len(), 1)
	equal(t, "nobody", w.operate(DeleteUser{Name: "eve"}).Code, NoSuchUser)
}
