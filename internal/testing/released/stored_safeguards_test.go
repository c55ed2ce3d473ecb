package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// peopleOf07 checks the team of 0.6 as stored by 0.7, and the features that 0.7 added.
func peopleOf07(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedSafeguards(t, s, dir, who, time.Date(2027, 1, 4, 16, 10, 0, 0, time.UTC))
}

// storedSafeguards checks what releases have stored since 0.7.
func storedSafeguards(t *testing.T, s *servers, dir string, who func(home string) person, codesUsedUntil time.Time) {
	sameObjects(t, who("home-wim").parley("outbox", "--json"), `{"withdrawn":true}`)
	storedEveryday(t, s, dir, who, codesUsedUntil)
	s.hasSettings(map[string]string{"call-url": "https://meet.example.com/{id}"})
	sameObjects(t, askWithStoredCookie(t, s.page, dir, "cleo", "listChoices"),
		`{"choices":{"sections":`+textOf(t, dir, "expected", "sections.json")+`}}`)
	storedRecurring(t, dir, who("home-ray"))
	storedLegacyMentions(t, s, dir, who("home-tom"))
	storedReviewHolds(t, s.page, dir, who("home-tom"), who("home-ray"))
}

// storedRecurring checks reminders that skip weeks or months. They follow the real date, so each one either still has
// its stored due time or has moved to a later occurrence of the same cycle.
func storedRecurring(t *testing.T, dir string, ray person) {
	listed := map[string]map[string]any{}
	key := func(item map[string]any) string { return fmt.Sprint(item["id"], item["author"]) }
	for _, item := range objectsOf(t, ray.parley("later", "--json")+ray.parley("later", "--rooms", "--json")) {
		listed[key(item)] = item
	}
	dueOf := func(item map[string]any) time.Time {
		due, err := time.Parse(time.RFC3339, fmt.Sprint(item["due"]))
		check(t, err)
		return due
	}
	for _, want := range objectsOf(t, textOf(t, dir, "expected", "recurring.json")) {
		got := listed[key(want)]
		stored := dueOf(want)
		isPending := time.Until(stored) > realnettest.Patience
		if !isPending && want["state"] == "scheduled" && got["state"] == "reminded" {
			want["state"] = "reminded" // an occurrence has passed since the data was stored
		}
		for _, d := range differences("", got, want, "due") {
			t.Fatalf("reminder %v: %s", want["id"], d)
		}
		due := dueOf(got)
		if due.Before(stored) || (isPending && !due.Equal(stored)) || !isSameCycle(want["repeat"], stored, due) {
			t.Errorf("reminder %v is due at %v, and was stored with %v and %v", want["id"], due, stored, want["repeat"])
		}
	}
}

// isSameCycle reports whether two times are a whole number of a reminder's intervals apart.
func isSameCycle(repeat any, a, b time.Time) bool {
	const week = 7 * 24 * time.Hour
	rule := repeat.(map[string]any)
	if weeks, ok := rule["every_weeks"].(float64); ok {
		return int(b.Sub(a).Round(week)/week)%int(weeks) == 0
	}
	if months, ok := rule["every_months"].(float64); ok {
		return (12*(b.Year()-a.Year())+int(b.Month()-a.Month()))%int(months) == 0
	}
	return true
}

// storedLegacyMentions checks that parse=none suppresses mentions even where legacy-mentions is stored, and that a
// webhook's owner is not notified twice of the same missed mention.
func storedLegacyMentions(t *testing.T, s *servers, dir string, tom person) {
	post := func(hook, payload string) {
		newVisitor(t, s.page).request(200, "POST", lineOf(t, dir, hook), payload)
	}
	if s.storedLevel < chat.Level13 {
		post("hook-legacy.txt", `{"text":"@tom from the old webhook","parse":"none"}`)
	}
	post("hook-new.txt", `{"text":"@tom from the new webhook","parse":"none"}`)
	tom.parley("room", "invite", "pings", "veteran")
	newBot(t, s.page, lineOf(t, dir, "bot-veteran.txt")).succeeds("chat.postMessage",
		`{"channel":"pings","text":"@tom from the old bot","parse":"none"}`)
	mentions := tom.parley("mentions")
	if strings.Contains(mentions, "from the old ") || strings.Contains(mentions, "from the new webhook") {
		t.Errorf("parse=none did not suppress a mention:\n%s", mentions)
	}

	post("hook-new.txt", `{"text":"@absent again"}`)
	tom.printsExpected(t, dir, "notices-of-tom", "history", "tom")
}

// storedReviewHolds checks scheduled messages that are held for review.
func storedReviewHolds(t *testing.T, page, dir string, tom, ray person) {
	id := objectsOf(t, textOf(t, dir, "api-held.json"))[0]["scheduled_message_id"]
	sameObjects(t, newBot(t, page, lineOf(t, dir, "bot-veteran.txt")).call("chat.scheduledMessages.list", `{}`),
		fmt.Sprintf(`{"scheduled_messages":[{"id":%q,"error":"held_for_review"}]}`, id))

	tom.parley("later", "send", fmt.Sprint(objectsOf(t, textOf(t, dir, "expected", "held.json"))[1]["id"]))
	ray.awaitText("@crew held for review", "history", "tom")
	if n := ray.downloadsAll(filepath.Join(dir, "sent"), "tom"); n != 1 {
		t.Errorf("the held message has %d files, want 1", n)
	}
}

// An older copy of a server's directory refuses to run next to a peer that has seen a later start of that server.
func TestReleasedPeerRemembersLaterStart(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.Dirs[1] = filepath.Join(dir, "n2-older")
		s.expectedError = "stopped"
		s.start(0, today)
		s.start(1, today)
		if code := s.Servers[1].Wait(); code != 74 {
			t.Errorf("the older copy exits with %d, want 74:\n%s", code, s.Log(1))
		}
	})
}

// A server that was killed while it built the thread and search indexes lists threads correctly from the start, and
// finishes both indexes.
func TestReleasedUnfinishedIndexes(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t)
		r.promisedData(t)
		s := newServers(t, []string{filepath.Join(dir, "upgraded")}, []string{r.address(15)}).serve(today)
		ada := s.storedPerson(dir, "home-ada-upgraded")
		bob := s.storedPerson(dir, "home-bob-upgraded")
		bob.printsExpected(t, dir, "threads-upgraded", "threads")
		ada.awaitText(`"hits":300`, "search", "zebra", "--limit", "0", "--json")
		bob.printsExpected(t, dir, "threads-upgraded", "threads")
	})
}

// A server whose address is a host name starts without DNS, from the addresses that a release has cached.
func TestReleasedDNSCache(t *testing.T) {
	tier.Nightly(t, "dns")
	if own, err := os.Readlink("/proc/self/ns/net"); err != nil || own != os.Getenv("PARLEY_ISOLATED") {
		tier.Lacks(t, "a network without DNS: run .ci/nightly dns")
	}
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t)
		r.promisedData(t)
		newServers(t, []string{filepath.Join(dir, "named")}, []string{r.address(15)}).serve(today)
	})
}
