package realnet_test

import (
	"context"
	"maps"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// accessCall is a command or a query for the access tests.
type accessCall struct {
	command chat.Command
	query   replica.Query
	admin   bool
	code    string // that an administrator gets, because the command needs an id or a fresh proof
}

// everyCall has a call of each kind, by its name on the wire. A command that any member may send gets a generated
// example unless it is listed. The calls of administrators name the account "victim", except for a reset link, which a
// suspension of that account would refuse.
var everyCall = withMembersCommands(map[string]accessCall{
	"login":          {command: chat.Login{Name: "victim", Takeover: true}},
	"delete_account": {command: chat.DeleteAccount{}},
	"send":           {command: chat.Send{To: "victim", Body: "hi"}},

	"create_invite":  {command: chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 1, LifeNs: 1}, admin: true},
	"revoke_invite":  {command: chat.RevokeInvite{Hash: chat.InviteHash{1}}, admin: true},
	"set":            {command: chat.Set{Name: "max-devices", Value: "9"}, admin: true},
	"set_role":       {command: chat.SetRole{Name: "victim", Admin: true}, admin: true},
	"suspend":        {command: chat.Suspend{Name: "victim"}, admin: true},
	"resume":         {command: chat.Resume{Name: "victim"}, admin: true},
	"reset_password": {command: chat.ResetPassword{Name: "victim"}, admin: true},
	"clean_rooms":    {command: chat.CleanRooms{Name: "victim"}, admin: true},
	"end_devices":    {command: chat.EndDevices{Name: "victim", All: true}, admin: true},
	"create_reset":   {command: chat.CreateReset{Name: "member", Hash: chat.InviteHash{2}, LifeNs: 1}, admin: true},
	"unlink":         {command: chat.Unlink{Name: "victim"}, admin: true, code: "E_PROOF_NEEDED"},
	"reset_factors":  {command: chat.ResetFactors{Name: "victim"}, admin: true, code: "E_PROOF_NEEDED"},
	"dismiss_report": {command: chat.DismissReport{In: chat.Where{ID: 1}, Seq: 1}, admin: true,
		code: "E_NO_SUCH_REPORT"},
	"delete_room":   {command: chat.DeleteRoom{Room: 1, Name: "#none"}, admin: true, code: "E_NO_SUCH_ROOM"},
	"erase_user":    {command: chat.EraseUser{Name: "victim", UID: 1 << 40}, admin: true, code: "E_NO_SUCH_USER"},
	"release_name":  {command: chat.ReleaseName{Name: "nobody"}, admin: true, code: "E_NO_SUCH_USER"},
	"set_retention": {command: chat.SetRetention{Cluster: true, Seconds: 86400}, admin: true},
	"remove_email":  {command: chat.RemoveEmail{Name: "root"}, admin: true},
	"mail_invite":   {command: chat.MailInvite{Address: "ada@example.org", LifeNs: 1}, admin: true, code: "E_MAIL_OFF"},
	"resend_invite": {command: chat.ResendInvite{Hash: chat.InviteHash{1}, Address: "ada@example.org"}, admin: true,
		code: "E_MAIL_OFF"},
	"set_slash_command": {command: chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy"}, Remove: true}, admin: true},
	"change_user_group": {command: chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall"}, admin: true},
	"offboard":          {command: chat.Offboard{Name: "victim", UID: 1 << 40}, admin: true, code: "E_NO_SUCH_USER"},
	"create_bot":        {command: chat.CreateBot{Name: "robot", Hash: chat.InviteHash{4}}, admin: true},
	"set_bot_option": {command: chat.SetBotOption{Name: "victim", Option: chat.BotEditEvents}, admin: true,
		code: "E_NOT_A_BOT"},
	"set_bot_token": {command: chat.SetBotToken{Name: "victim", Hash: chat.InviteHash{5}}, admin: true,
		code: "E_NOT_A_BOT"},

	"list_invites":        {query: replica.ListInvites{}, admin: true},
	"search":              {query: replica.Search{Words: "hi"}},
	"list":                {query: replica.List{}},
	"history":             {query: replica.History{With: "victim"}},
	"whoami":              {query: replica.Whoami{}},
	"list_blocked":        {query: replica.ListBlocked{}},
	"list_conversations":  {query: replica.ListConversations{}},
	"list_rooms":          {query: replica.ListRooms{}},
	"list_members":        {query: replica.ListMembers{Room: chat.Where{Name: chat.General}}},
	"list_devices":        {query: replica.ListDevices{Name: "victim"}, admin: true},
	"list_accounts":       {query: replica.ListAccounts{}, admin: true},
	"list_all_rooms":      {query: replica.ListAllRooms{}, admin: true},
	"list_settings":       {query: replica.ListSettings{}, admin: true},
	"list_messages":       {query: replica.ListMessages{Kind: replica.Mentions}},
	"list_people":         {query: replica.ListPeople{}},
	"list_emoji":          {query: replica.ListEmoji{}},
	"typing":              {query: replica.Typing{In: chat.Where{Name: chat.General}}},
	"list_factors":        {query: replica.ListFactors{}},
	"list_choices":        {query: replica.ListChoices{}},
	"list_scheduled":      {query: replica.ListScheduled{}},
	"show_notify":         {query: replica.ShowNotify{}},
	"try_notify":          {query: replica.TryNotify{}},
	"list_erased":         {query: replica.ListErased{}},
	"preview_erasure":     {query: replica.PreviewErasure{Kind: replica.PreviewAccount, Name: "victim"}, admin: true},
	"list_reports":        {query: replica.ListReports{}, admin: true},
	"list_actions":        {query: replica.ListActions{}, admin: true},
	"show_email":          {query: replica.ShowEmail{}},
	"list_slash_commands": {query: replica.ListSlashCommands{}},
	"list_mail_failures":  {query: replica.ListMailFailures{}, admin: true},
	"list_user_groups":    {query: replica.ListUserGroups{}},
	"list_room_reminders": {query: replica.ListRoomReminders{}},
	"list_belongings":     {query: replica.ListBelongings{Name: "root"}, admin: true},
	"list_hooks":          {query: replica.ListHooks{}, admin: true},
	"list_private":        {query: replica.ListPrivate{}},
})

func withMembersCommands(calls map[string]accessCall) map[string]accessCall {
	for _, cmd := range examples(chat.Commands()) {
		c := accessCall{command: cmd}
		if chat.InfoOf(cmd).From.Any(chat.FromAccounts) && calls[kindOnWire(c)].command == nil {
			calls[kindOnWire(c)] = c
		}
	}
	return calls
}

// kindOnWire returns the name of the field of wire.Call that carries a call, or "" if there is none.
func kindOnWire(c accessCall) string {
	w, err := wire.EncodeCall(&replica.Call{Command: c.command, Query: c.query}, &exampleSecrets)
	if err != nil {
		return ""
	}
	return string(w.ProtoReflect().WhichOneof(callKinds).Name())
}

var callKinds = new(wire.Call).ProtoReflect().Descriptor().Oneofs().ByName("what")

// A new kind of call, part of a frame or method of the service needs a place in these tests. Hello is public, and so is
// Status without its details.
func TestAccessTestsKnowEveryCall(t *testing.T) {
	for i := range callKinds.Fields().Len() {
		if kind := string(callKinds.Fields().Get(i).Name()); kindOnWire(everyCall[kind]) != kind {
			t.Errorf("the call %q needs a codec in realnet/wire, and a line in everyCall unless it is a member's command", kind)
		}
	}
	if n := new(wire.ClientFrame).ProtoReflect().Descriptor().Fields().Len(); n != 7 {
		t.Errorf("a frame has %d parts; known are hello, calls, attaches, acks, detaches, beats, "+
			"and the screen, which only leaves pushes out", n)
	}
	if n := len(wire.Chat_ServiceDesc.Methods) + len(wire.Chat_ServiceDesc.Streams); n != 2 {
		t.Errorf("the service has %d methods; known are Session and Status", n)
	}
}

// guarded is one server with the administrator root and the member victim. All have the same password, so a refusal is
// never due to that.
type guarded struct {
	*realnettest.Cluster
	t            *testing.T
	ctx          context.Context
	root, victim *realnettest.Person
}

func startGuarded(t *testing.T) *guarded {
	t.Parallel()
	g := &guarded{Cluster: realnettest.Start(t,
		memory(byInvite(realnettest.Options{Size: 1, Tuning: replica.Config{Share: 100}}))), t: t}
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	t.Cleanup(cancel)
	g.ctx = ctx
	g.root = g.member("root")
	g.victim = g.member("victim")
	return g
}

func (g *guarded) device(name string) *realnettest.Person {
	p := realnettest.NewPerson(name, "password", g.Addresses())
	p.Secrets.Invite = string(g.Birth.FirstInvite())
	p.Secrets.NewPassword = "password"
	g.t.Cleanup(p.Close)
	return p
}

func (g *guarded) member(name string) *realnettest.Person {
	p := g.device(name)
	p.Signup(g.t)
	return p
}

func (g *guarded) admin(name string) *realnettest.Person {
	p := g.member(name)
	g.want(g.root, chat.SetRole{Name: name, Admin: true}, "")
	return p
}

func (g *guarded) want(p *realnettest.Person, cmd chat.Command, code string) {
	g.t.Helper()
	if r, err := p.Command(g.ctx, cmd); err != nil || r.Code != code {
		g.t.Fatalf("%s: %T: %q, %v; want %q", p.Name, cmd, r.Code, err, code)
	}
}

// attach asks for p's feed, as number 1 on a new stream.
func (g *guarded) attach(p *realnettest.Person) (stream *realnettest.Puppet, granted bool) {
	g.t.Helper()
	stream, err := realnettest.Dial(g.Addresses()[0])
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(stream.Close)
	if err := stream.Send(
		&wire.ClientFrame{
			Attaches: []*wire.Attach{wire.EncodeAttach(&replica.Attach{Sub: 1, Device: p.Device}, p.Secrets.Device)},
		},
	); err != nil {
		g.t.Fatal(err)
	}
	if err := stream.Await(g.ctx, func(a []replica.Attached, _ []replica.Push, c []replica.Closing) bool {
		granted = len(a) > 0
		return len(a)+len(c) > 0
	}); err != nil {
		g.t.Fatal(err)
	}
	return stream, granted
}

// refusesAll tries every call as p, reads also stale, and asks for p's feed.
func (g *guarded) refusesAll(p *realnettest.Person, code string, but ...string) {
	g.t.Helper()
	stream, granted := g.attach(p)
	if granted {
		g.t.Fatalf("%s gets a feed", p.Name)
	}
	for _, kind := range slices.Sorted(maps.Keys(everyCall)) {
		switch c := everyCall[kind]; {
		case slices.Contains(but, kind):
		case c.command != nil:
			g.want(p, c.command, code)
			if code == string(session.NoSession) {
				p.DSeq-- // the number is still free
			}
		default:
			for _, stale := range []bool{false, true} {
				r, _, err := stream.Ask(g.ctx, replica.Call{Device: p.Device, Query: c.query, Stale: stale}, p.Secrets)
				if err != nil || r.Code != code || hasContent(r) || hasAdminList(r) {
					g.t.Fatalf("%s: %s: %+v, %v; want %s", p.Name, kind, r, err, code)
				}
			}
		}
	}
}

func hasContent(r replica.Reply) bool {
	ofConversations := r.Page != nil || r.Thread != nil || r.Listing != nil || r.Found != nil
	ofPeople := r.Identity != nil || r.People != nil || r.Notify != nil
	return ofConversations || ofPeople || r.Erased != nil
}

func hasAdminList(r replica.Reply) bool {
	ofAccounts := r.Invites != nil || r.Devices != nil || r.Accounts != nil || r.Belongings != nil
	ofCluster := r.Rooms != nil || r.Settings != nil || r.Hooks != nil || r.MailFailures != nil
	ofModeration := r.Preview != nil || r.Reports != nil || r.Actions != nil
	return ofAccounts || ofCluster || ofModeration
}

// wantList demands that a query of administrators has this code, and a list only without one.
func (g *guarded) wantList(p *realnettest.Person, q replica.Query, code string) {
	g.t.Helper()
	stream, _ := g.attach(p)
	if r, _, err := stream.Ask(g.ctx, replica.Call{Device: p.Device, Query: q}, p.Secrets); err != nil ||
		r.Code != code || hasAdminList(r) != (code == "") {
		g.t.Fatalf("%s: %T: %+v, %v; want %q", p.Name, q, r, err, code)
	}
}

// A device that never logged in can only sign up, log in or use a reset link, and only with its first number and the
// right password.
func TestCallsWithoutASession(t *testing.T) {
	g := startGuarded(t)
	p := g.device("stranger")
	g.refusesAll(p, "E_NO_SESSION", "signup", "login", "use_reset", "sign_in")
	p.Secrets.Password = "wrong"
	g.want(p, everyCall["login"].command, "E_BAD_PASSWORD")
	g.refusesAll(p, "E_NO_SESSION")
}

// The id of another's device is of no use with one's own secret, or with the hash that the servers store. Nor does it
// bring that device's recorded answers.
func TestCallsWithAnothersDevice(t *testing.T) {
	g := startGuarded(t)
	g.want(g.root, everyCall["send"].command, "")
	for _, secret := range [][32]byte{g.victim.Secrets.Device, wire.TokenOf(g.root.Secrets.Device)} {
		for dseq := range g.root.DSeq + 1 {
			p := g.device("impostor")
			p.Device = g.root.Device
			p.Secrets.Device = secret
			p.DSeq = dseq
			g.refusesAll(p, "E_NO_SESSION")
		}
	}
}

// The token of a device that another has taken over from is good for logging in and out and for ending its
// subscription, and for nothing else.
func TestCallsWithAnOldToken(t *testing.T) {
	g := startGuarded(t)
	g.want(g.device("root"), chat.Login{Name: "root", Takeover: true}, "")
	g.refusesAll(g.root, "E_FENCED", "login", "sign_in", "logout", "unsubscribe")
}

// However a device is closed, its feed ends and all its calls are refused, even an administrator's.
func TestCallsOfAClosedDevice(t *testing.T) {
	g := startGuarded(t)
	endings := map[string]func(*realnettest.Person){
		"logout":   func(p *realnettest.Person) { g.want(p, chat.Logout{}, "") },
		"deletion": func(p *realnettest.Person) { g.want(p, chat.DeleteAccount{}, "") },
		"erasure":  func(p *realnettest.Person) { g.want(p, chat.DeleteAccount{Erase: true}, "") },
		"reset":    func(p *realnettest.Person) { g.want(g.root, chat.ResetPassword{Name: p.Name}, "") },
		"suspension": func(p *realnettest.Person) {
			g.want(g.root, chat.Suspend{Name: p.Name}, "")
			g.want(g.device(p.Name), chat.Login{Name: p.Name}, "E_SUSPENDED")
		},
		"resumption": func(p *realnettest.Person) {
			g.want(g.root, chat.Suspend{Name: p.Name}, "")
			g.want(g.root, chat.Resume{Name: p.Name}, "")
		},
	}
	people := map[string]*realnettest.Person{}
	for name := range endings { // all sign up first, because a suspension revokes the shared invite
		people[name] = g.admin(name)
	}
	for name, end := range endings {
		p := people[name]
		feed, granted := g.attach(p)
		end(p)
		g.refusesAll(p, "E_NO_SESSION")
		if err := feed.Await(
			g.ctx, func(_ []replica.Attached, _ []replica.Push, c []replica.Closing) bool { return len(c) > 0 },
		); err != nil || !granted {
			t.Fatalf("%s: feed granted: %t, ended: %v", name, granted, err)
		}
	}
}

// Members, former administrators included, are refused every call that an administrator may make.
func TestAdministratorsCallsByAMember(t *testing.T) {
	g := startGuarded(t)
	member := g.member("member")
	former := g.admin("former")
	g.want(g.root, chat.SetRole{Name: "former"}, "")
	for _, c := range everyCall {
		if c.admin && c.query != nil {
			g.wantList(member, c.query, "E_NOT_ADMIN")
			g.wantList(former, c.query, "E_NOT_ADMIN")
			g.wantList(g.root, c.query, "")
		} else if c.admin {
			g.want(member, c.command, "E_NOT_ADMIN")
			g.want(former, c.command, "E_NOT_ADMIN")
			g.want(g.root, c.command, c.code)
		}
	}
}

// Acks and detaches count only on the stream that was granted the feed, and a conversation is read only by its members.
func TestCallsAboutAnothersMessages(t *testing.T) {
	g := startGuarded(t)
	feed, _ := g.attach(g.victim)
	sent := g.root.Say(t, "victim", "one")
	eve := g.member("eve")
	other, _ := g.attach(g.device("stranger"))
	if err := other.Send(
		&wire.ClientFrame{Acks: []*wire.Ack{{Sub: 1, N: 1, Now: true}}, Detaches: []*wire.Detach{{Sub: 1}}},
	); err != nil {
		t.Fatal(err)
	}
	r, _, err := other.Ask(g.ctx,
		replica.Call{Device: eve.Device, Query: replica.History{Members: sent.Result.Members}}, eve.Secrets)
	if err != nil || r.Code != string(chat.NotMember) {
		t.Fatalf("eve reads: %+v, %v", r, err)
	}
	g.root.Say(t, "victim", "two")
	if r, err := g.victim.Query(g.ctx, replica.Whoami{}); err != nil || r.Identity.Queued != 2 {
		t.Fatalf("%+v, %v; want both messages queued", r.Identity, err)
	}
	if err := feed.Await(
		g.ctx, func(_ []replica.Attached, p []replica.Push, _ []replica.Closing) bool { return len(p) == 2 },
	); err != nil {
		t.Fatal(err)
	}
}
