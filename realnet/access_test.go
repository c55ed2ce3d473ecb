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

// everyCall has a call of each kind, by its name on the wire. Those of administrators name the account "victim",
// but for a reset link, which a suspension of that account would refuse.
var everyCall = map[string]struct {
	command chat.Command
	query   replica.Query
	admin   bool
	code    string // that an administrator gets, because the command needs an id or a fresh proof
}{
	"signup":         {command: chat.Signup{Name: "new"}},
	"login":          {command: chat.Login{Name: "victim", Takeover: true}},
	"logout":         {command: chat.Logout{}},
	"passwd":         {command: chat.Passwd{}},
	"delete_account": {command: chat.DeleteAccount{}},
	"send":           {command: chat.Send{To: "victim", Body: "hi"}},
	"void":           {command: chat.Void{}},
	"block":          {command: chat.Block{Name: "victim"}},
	"unblock":        {command: chat.Unblock{Name: "victim"}},
	"create_invite":  {command: chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 1, LifeNs: 1}, admin: true},
	"revoke_invite":  {command: chat.RevokeInvite{Hash: chat.InviteHash{1}}, admin: true},
	"list_invites":   {query: replica.ListInvites{}, admin: true},
	"set":            {command: chat.Set{Name: "max-devices", Value: "9"}, admin: true},
	"search":         {query: replica.Search{Words: "hi"}},
	"set_role":       {command: chat.SetRole{Name: "victim", Admin: true}, admin: true},
	"suspend":        {command: chat.Suspend{Name: "victim"}, admin: true},
	"resume":         {command: chat.Resume{Name: "victim"}, admin: true},
	"reset_password": {command: chat.ResetPassword{Name: "victim"}, admin: true},
	"list":           {query: replica.List{}},
	"history":        {query: replica.History{With: "victim"}},
	"whoami":         {query: replica.Whoami{}},
	"list_blocked":   {query: replica.ListBlocked{}},

	"change_room":        {command: chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: chat.General}}},
	"edit":               {command: chat.Edit{In: chat.Where{Name: "victim"}, Seq: 1, Body: "ho"}},
	"unsend":             {command: chat.Unsend{In: chat.Where{Name: "victim"}, Seq: 1}},
	"mark_read":          {command: chat.MarkRead{In: chat.Where{Name: chat.General}}},
	"list_conversations": {query: replica.ListConversations{}},
	"list_rooms":         {query: replica.ListRooms{}},
	"leave_rooms":        {command: chat.LeaveRooms{}},
	"clean_rooms":        {command: chat.CleanRooms{Name: "victim"}, admin: true},
	"list_members":       {query: replica.ListMembers{Room: chat.Where{Name: chat.General}}},

	"list_devices":   {query: replica.ListDevices{Name: "victim"}, admin: true},
	"end_devices":    {command: chat.EndDevices{Name: "victim", All: true}, admin: true},
	"create_reset":   {command: chat.CreateReset{Name: "member", Hash: chat.InviteHash{2}, LifeNs: 1}, admin: true},
	"use_reset":      {command: chat.UseReset{Name: "victim"}},
	"list_accounts":  {query: replica.ListAccounts{}, admin: true},
	"list_all_rooms": {query: replica.ListAllRooms{}, admin: true},
	"list_settings":  {query: replica.ListSettings{}, admin: true},

	"sign_in":                {command: chat.SignIn{Name: "victim"}},
	"prove":                  {command: chat.Prove{}},
	"link_provider":          {command: chat.LinkProvider{}},
	"unlink":                 {command: chat.Unlink{Name: "victim"}, admin: true, code: "E_PROOF_NEEDED"},
	"approve_device":         {command: chat.ApproveDevice{Code: chat.ApprovalCode{1}}},
	"create_single_password": {command: chat.CreateSinglePassword{Hash: chat.InviteHash{6}}},

	"react":          {command: chat.React{In: chat.Where{Name: "victim"}, Seq: 1, Emoji: "👍"}},
	"pin":            {command: chat.Pin{In: chat.Where{Name: "victim"}, Seq: 1}},
	"follow":         {command: chat.Follow{In: chat.Where{Name: "victim"}, Seq: 1}},
	"mark_thread":    {command: chat.MarkThread{In: chat.Where{Name: "victim"}, Root: 1, Seq: 2}},
	"set_profile":    {command: chat.SetProfile{Parts: chat.ProfileName, DisplayName: "Victim"}},
	"configure_room": {command: chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: chat.Where{Name: chat.General}}},
	"list_messages":  {query: replica.ListMessages{Kind: replica.Mentions}},
	"list_people":    {query: replica.ListPeople{}},
	"drop_file":      {command: chat.DropFile{File: 1}},
	"set_photo":      {command: chat.SetPhoto{}},
	"add_emoji":      {command: chat.AddEmoji{Name: "party", File: 1}},
	"remove_emoji":   {command: chat.RemoveEmoji{Name: "party"}},
	"list_emoji":     {query: replica.ListEmoji{}},
	"typing":         {query: replica.Typing{In: chat.Where{Name: chat.General}}},

	"set_notify":       {command: chat.SetNotify{Parts: chat.NotifyText}},
	"set_notify_level": {command: chat.SetNotifyLevel{In: chat.Where{Name: chat.General}, Level: chat.NotifyNothing}},
	"add_factor":       {command: chat.AddFactor{}},
	"remove_factor":    {command: chat.RemoveFactor{ID: 1}},
	"reset_factors":    {command: chat.ResetFactors{Name: "victim"}, admin: true, code: "E_PROOF_NEEDED"},
	"list_factors":     {query: replica.ListFactors{}},
	"set_choice":       {command: chat.SetChoice{Key: "star:1", Value: "1"}},
	"list_choices":     {query: replica.ListChoices{}},
	"change_sidebar":   {command: chat.ChangeSidebar{Op: chat.CollapseSection, Section: chat.RoomsSection}},
	"schedule":         {command: chat.Schedule{Kind: chat.Reminder, Due: 1, Body: "x"}},
	"change_scheduled": {command: chat.ChangeScheduled{ID: 1, Parts: chat.ScheduledText, Body: "x"}},
	"manage_scheduled": {command: chat.ManageScheduled{ID: 1, Op: chat.CancelScheduled}},
	"list_scheduled":   {query: replica.ListScheduled{}},
	"set_room_option": {command: chat.SetRoomOption{Room: chat.Where{Name: chat.General},
		Option: chat.AutoJoin, On: true}},
	"ask_push_key": {command: chat.AskPushKey{}},
	"subscribe":    {command: chat.Subscribe{Endpoint: "http://127.0.0.1:1/push"}},
	"unsubscribe":  {command: chat.Unsubscribe{}},
	"show_notify":  {query: replica.ShowNotify{}},
	"try_notify":   {query: replica.TryNotify{}},

	"remove_message": {command: chat.RemoveMessage{In: chat.Where{Name: chat.General}, Seq: 1}},
	"report_message": {command: chat.ReportMessage{In: chat.Where{Name: chat.General}, Seq: 1}},
	"erase_account":  {command: chat.DeleteAccount{Erase: true}},
	"list_erased":    {query: replica.ListErased{}},
	"dismiss_report": {command: chat.DismissReport{In: chat.Where{ID: 1}, Seq: 1}, admin: true,
		code: "E_NO_SUCH_REPORT"},
	"delete_room":     {command: chat.DeleteRoom{Room: 1, Name: "#none"}, admin: true, code: "E_NO_SUCH_ROOM"},
	"erase_user":      {command: chat.EraseUser{Name: "victim", UID: 1 << 40}, admin: true, code: "E_NO_SUCH_USER"},
	"release_name":    {command: chat.ReleaseName{Name: "nobody"}, admin: true, code: "E_NO_SUCH_USER"},
	"set_retention":   {command: chat.SetRetention{Cluster: true, Seconds: 86400}, admin: true},
	"preview_erasure": {query: replica.PreviewErasure{Kind: replica.PreviewAccount, Name: "victim"}, admin: true},
	"list_reports":    {query: replica.ListReports{}, admin: true},
	"list_actions":    {query: replica.ListActions{}, admin: true},

	"set_email":        {command: chat.SetEmail{Address: "ada@example.org"}},
	"confirm_email":    {command: chat.ConfirmEmail{Hash: chat.InviteHash{1}}},
	"remove_email":     {command: chat.RemoveEmail{Name: "root"}, admin: true},
	"set_email_notify": {command: chat.SetEmailNotify{On: true}},
	"mail_invite":      {command: chat.MailInvite{Address: "ada@example.org", LifeNs: 1}, admin: true, code: "E_MAIL_OFF"},
	"resend_invite": {command: chat.ResendInvite{Hash: chat.InviteHash{1}, Address: "ada@example.org"}, admin: true,
		code: "E_MAIL_OFF"},
	"answer_email_offer": {command: chat.AnswerEmailOffer{}},
	"show_email":         {query: replica.ShowEmail{}},

	"interact":            {command: chat.Interact{In: chat.Where{Name: "#general"}, Command: "/deploy"}},
	"handle_interaction":  {command: chat.HandleInteraction{ID: 1, Step: chat.ClaimInteraction}},
	"set_slash_command":   {command: chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy"}, Remove: true}, admin: true},
	"list_slash_commands": {query: replica.ListSlashCommands{}},
	"list_mail_failures":  {query: replica.ListMailFailures{}, admin: true},

	"change_user_group": {command: chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall"}, admin: true},
	"list_user_groups":  {query: replica.ListUserGroups{}},

	"offboard":            {command: chat.Offboard{Name: "victim", UID: 1 << 40}, admin: true, code: "E_NO_SUCH_USER"},
	"take_hook":           {command: chat.TakeHook{ID: 1}},
	"resume_program":      {command: chat.ResumeProgram{ID: 1}},
	"set_hook_option":     {command: chat.SetHookOption{ID: 1}},
	"manage_reminder":     {command: chat.ManageReminder{ID: 1, Op: chat.CancelReminder}},
	"list_room_reminders": {query: replica.ListRoomReminders{}},
	"hold_scheduled":      {command: chat.HoldScheduled{}},
	"list_belongings":     {query: replica.ListBelongings{Name: "root"}, admin: true},

	"create_hook": {command: chat.CreateHook{Room: chat.Where{Name: chat.General}, Name: "alerts",
		Hash: chat.InviteHash{3}}},
	"revoke_hook": {command: chat.RevokeHook{ID: 1}},
	"list_hooks":  {query: replica.ListHooks{}, admin: true},
	"create_bot":  {command: chat.CreateBot{Name: "robot", Hash: chat.InviteHash{4}}, admin: true},
	"set_bot_option": {command: chat.SetBotOption{Name: "victim", Option: chat.BotEditEvents}, admin: true,
		code: "E_NOT_A_BOT"},
	"set_bot_token": {command: chat.SetBotToken{Name: "victim", Hash: chat.InviteHash{5}}, admin: true,
		code: "E_NOT_A_BOT"},
}

// A new kind of call, part of a frame or method of the service needs a place in these tests. Hello is public, and so is
// Status without its details.
func TestAccessTestsKnowEveryCall(t *testing.T) {
	kinds := new(wire.Call).ProtoReflect().Descriptor().Oneofs().ByName("what")
	for i := range kinds.Fields().Len() {
		kind := kinds.Fields().Get(i)
		c := everyCall[string(kind.Name())]
		w, err := wire.EncodeCall(&replica.Call{Command: c.command, Query: c.query}, &wire.Secrets{})
		if err != nil || w.ProtoReflect().WhichOneof(kinds) != kind {
			t.Errorf("everyCall needs the key %q, with a command or query that realnet/wire/calls.go encodes as that field",
				kind.Name())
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
