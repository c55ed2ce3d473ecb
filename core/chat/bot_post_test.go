package chat

import (
	"strings"
	"testing"
)

var (
	hookHash = InviteHash{1}
	hookRoom = Where{Name: "#alerts"}
)

// withHook is withFiles and a room of ada's, where bob is a member and the hook "cy" writes.
func withHook(t *testing.T) (w *world, hook UID) {
	w = withFiles(t)
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: hookRoom})
	w.must(dev("bob"), ChangeRoom{Op: JoinRoom, Room: hookRoom})
	return w, w.must(dev("ada"), CreateHook{hookRoom, "cy", hookHash}).UID
}

// A post is stored once for its key, as a program's, and mentions people as any message does.
func TestPostIsStoredOnce(t *testing.T) {
	w, hook := withHook(t)
	post := Post{Hash: hookHash, Key: PostKey{1}, Body: "@bob the disk is full", Date: 5}
	first := w.operated(post, OK)
	equal(t, "author, mark and events",
		[3]any{w.s.ShownName(w.out.Message.Author), w.out.Message.Program, len(w.out.Events)},
		[3]any{"cy (bot)", true, 2})
	w.s = w.reload()
	equal(t, "the repeat", w.operated(post, OK), first)
	sum := w.summary("bob", hookRoom)
	equal(t, "last number and mentions", [2]uint64{sum.Last, sum.Mentions}, [2]uint64{3, 1})
	equal(t, "who posted", first.UID, hook)
	stands(t, w.store.all())
}

// A copy that comes after its key was forgotten is not stored again.
func TestLateCopyOfAPost(t *testing.T) {
	w, _ := withHook(t)
	late := Post{Hash: hookHash, Body: "first", Since: w.at.Index}
	w.operated(late, OK)
	for i := range MaxIdempotencyKeys {
		w.s.ApplyInternal(w.next(),
			Post{Hash: hookHash, Key: PostKey{1, byte(i), byte(i >> 8)}, Body: "more", Since: w.at.Index}, &w.out)
	}
	w.operated(late, Retry)
	w.reload()
}

// Owners make hooks. They and administrators list and revoke them, and others learn nothing.
func TestWhoManagesHooks(t *testing.T) {
	w, hook := withHook(t)
	w.refused(dev("bob"), CreateHook{hookRoom, "ci", InviteHash{2}}, NotAllowed)
	w.refused(dev("ada"), CreateHook{hookRoom, "ci", hookHash}, BadToken)
	w.refused(dev("bob"), RevokeHook{hook}, NoSuchHook)
	_, code := w.s.bots.Hooks(w.uid("bob"), hookRoom)
	equal(t, "a member's list", code, NotAllowed)
	w.operated(SetRole{Name: "cy", Admin: true}, OK)
	list, _ := w.s.bots.Hooks(w.uid("cy"), Where{})
	equal(t, "an administrator's list", list[0].Name+list[0].RoomName+list[0].Maker, "cy#alertsada")
	w.must(dev("cy"), RevokeHook{hook})
	equal(t, "audit", Audit(RevokeHook{hook}, &w.out), "revoked the webhook cy of #alerts")
	w.operated(Post{Hash: hookHash, Body: "hi"}, NoSuchHook)
}

// A hook outlives its maker, is silent while that is suspended or the room archived, and ends with the room.
func TestLifeOfAHook(t *testing.T) {
	w, _ := withHook(t)
	room := w.summary("ada", hookRoom).ID
	for i, c := range []struct {
		before Command
		want   Code
	}{
		{Suspend{"ada"}, Suspended},
		{Resume{"ada"}, OK},
		{DeleteUser{Name: "ada", UID: w.uid("ada")}, OK},
		{ManageRoom{Room: room}, NoSuchRoom},
		{DeleteRoom{room, hookRoom.Name}, NoSuchHook},
	} {
		w.operated(c.before, OK)
		w.operated(Post{Hash: hookHash, Key: PostKey{byte(i)}, Body: "hi"}, c.want)
		w.s = w.reload()
	}
}

// Deleting a suspended maker does not let its hooks write again.
func TestHooksEndWithASuspendedMaker(t *testing.T) {
	w, _ := withHook(t)
	w.operated(Suspend{"ada"}, OK)
	w.operated(EraseUser{"ada", w.uid("ada")}, OK)
	w.operated(Post{Hash: hookHash, Body: "hi"}, NoSuchHook)
}

// A hook that is called like a person is never taken for that person.
func TestHookIsNoNamesake(t *testing.T) {
	w, _ := withHook(t)
	cy := w.uid("cy")
	w.must(dev("cy"), DeleteAccount{})
	w.must(dev("ada"), CreateHook{hookRoom, "cy", InviteHash{2}})
	preview, _ := w.s.erasure.PreviewAccount(0, "cy", false)
	equal(t, "whom an erasure means", preview.UID, cy)
	dan := w.operated(ImportAccount{Source: "U1", Name: "dan", Role: AsDeleted}, OK).UID
	w.must(dev("ada"), CreateHook{hookRoom, "dan", InviteHash{3}})
	preview, _ = w.s.erasure.PreviewAccount(0, "dan", false)
	equal(t, "the same for somebody who left before an import", preview.UID, dan)
	w.s = w.reload()
	equal(t, "an earlier dan", w.must(dev("dan"), Signup{Name: "dan"}).Recreated, 0)
}

// The hooks of one maker share a daily limit, which is not the maker's own.
func TestHooksShareADay(t *testing.T) {
	w, _ := withHook(t)
	w.must(dev("ada"), CreateHook{hookRoom, "ci", InviteHash{2}})
	w.operated(Set{"daily-bytes", "2000"}, OK)
	w.operated(Post{Hash: hookHash, Body: strings.Repeat("a", 1500)}, OK)
	w.s = w.reload()
	w.operated(Post{Hash: InviteHash{2}, Body: strings.Repeat("a", 500)}, DailyLimit)
	w.send("ada", "bob", strings.Repeat("a", 500))
}

// A bot logs in and posts with its token, and has no password. Revoking the token closes its devices.
func TestBotToken(t *testing.T) {
	w := withFiles(t)
	create := CreateBot{"ci", InviteHash{9}}
	equal(t, "a repeat", w.operated(create, OK).UID, w.operated(create, OK).UID)
	_, credential, _, _ := w.s.Credential("ci")
	hash, _ := TokenOf(credential)
	equal(t, "credential", hash, create.Hash)
	w.login(dev("ci"), "ci")
	w.refused(dev("ci"), Passwd{}, IsBot)
	w.operated(CreateReset{"ci", InviteHash{1}, second}, IsBot)
	w.operated(Post{Hash: create.Hash, To: General, Body: "hi"}, NotMember)
	w.operated(Post{Hash: create.Hash, To: "ada", Body: "hi"}, OK)
	equal(t, "marked", w.out.Message.Program, true)

	w.s = w.reload()
	w.operated(SetBotToken{Name: "ci"}, OK)
	equal(t, "closed", w.closed(), "ci")
	w.operated(Post{Hash: create.Hash, To: "ada", Body: "hi"}, NoSuchHook)
	if _, credential, _, _ = w.s.Credential("ci"); credential != "" {
		t.Errorf("credential %q after the revocation", credential)
	}
	uid := w.uid("ci")
	w.operated(DeleteUser{Name: "ci", UID: uid}, OK)
	equal(t, "still marked", w.reload().bots.IsIntegration(uid), true)
}

// A text is cut between characters.
func TestCutText(t *testing.T) {
	for most, want := range map[int]string{0: "", 2: "a", 5: "a…", 6: "aä…", 7: "aäöü"} {
		equal(t, "cut", TruncateText("aäöü", most), want)
	}
}

// From feature level 13 on, a webhook can attach its own upload to a post, but nobody else's.
func TestWebhookAttachesItsUpload(t *testing.T) {
	w, hook := withHook(t)
	reserve := ReserveFile{Upload: Upload{Owner: hook, Key: 1, Size: 1, Name: "a.txt"}, LifeNs: 3600 * second}
	w.internal(reserve)
	equal(t, "below level 13", w.out.Result.Code, NoSuchUser)
	w.at.Level = Level13
	w.internal(Raise{Level: Level13})
	w.internal(reserve)
	own := FileID(w.at.Index)
	w.internal(StoreFiles{Files: FileIDsOf(own), LifeNs: 3600 * second})
	w.s = w.reload()
	post := Post{Hash: hookHash, Body: WithFiles("see", "a.txt"), Files: FileIDsOf(w.upload("ada", "a.txt", 1))}
	w.operated(post, NoSuchFile)
	post.Files = FileIDsOf(own)
	w.operated(post, OK)
	equal(t, "bob may read it", w.reload().files.MayRead(w.s.Whoami(dev("bob")).UID, own), true)
}
