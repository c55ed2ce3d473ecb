package slacktest

import (
	"archive/zip"
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
)

// WriteMattermost writes a Mattermost export that is comparable to WriteFile's: it has the same users, channels, text
// lengths and share of replies, reactions and edits. In addition, a tenth of its posts contain Markdown and a mention.
// As in real exports, the threads are in no order.
func WriteMattermost(path string, posts int) (Counts, error) {
	f, err := os.Create(path)
	if err != nil {
		return Counts{}, err
	}
	archive := zip.NewWriter(f)
	lines, err := archive.Create("import.jsonl")
	if err != nil {
		return Counts{}, errors.Join(err, f.Close())
	}
	w := bufio.NewWriter(lines)
	writeMattermostTeam(w)
	random := rand.New(rand.NewPCG(4, 1))
	words := rand.NewZipf(random, 1.1, 3, 50_000)
	periodMs := int64(posts/(channelCount*messagesPerFile)+1) * 24 * 3600_000
	for left := posts; left > 0; left-- {
		ms := firstDay.UnixMilli() + random.Int64N(periodMs)
		var replies []string
		if random.IntN(10) == 0 {
			for range min(1+random.IntN(4), left-1) {
				replies = append(replies, "{"+mattermostPost(random, words, ms+random.Int64N(24*3600_000))+"}")
			}
		}
		left -= len(replies)
		fmt.Fprintf(w, `{"type":"post","post":{"team":"acme","channel":"team-%d",%s,"replies":[%s]}}`+"\n",
			random.IntN(channelCount), mattermostPost(random, words, ms), strings.Join(replies, ","))
	}
	return Counts{posts, posts}, errors.Join(w.Flush(), archive.Close(), f.Sync(), f.Close())
}

func writeMattermostTeam(w *bufio.Writer) {
	fmt.Fprintln(w, `{"type":"version","version":1}`)
	fmt.Fprintln(w, `{"type":"team","team":{"name":"acme","type":"O","allow_open_invite":true}}`)
	var memberships []string
	for n := range channelCount {
		fmt.Fprintf(w, `{"type":"channel","channel":{"team":"acme","name":"team-%d","type":"O"}}`+"\n", n)
		memberships = append(memberships, fmt.Sprintf(`{"name":"team-%d","roles":"channel_user"}`, n))
	}
	for n := range userCount {
		fmt.Fprintf(w,
			`{"type":"user","user":{"username":"person%d","email":"person%[1]d@example.com","teams":[{"name":"acme","channels":[%s]}]}}`+"\n",
			n, strings.Join(memberships, ","))
	}
}

// mattermostPost returns the fields that a post and a reply have in common.
func mattermostPost(random *rand.Rand, words *rand.Zipf, ms int64) string {
	text := sentence(random, words)
	reaction := ""
	editedMs := int64(0)
	if random.IntN(10) == 0 {
		text = fmt.Sprintf("@person%d *%s*", random.IntN(userCount), text)
	}
	if random.IntN(10) == 0 {
		reaction = fmt.Sprintf(`{"user":"person%d","create_at":%d,"emoji_name":"+1"}`, random.IntN(userCount), ms)
	}
	if random.IntN(20) == 0 {
		editedMs = ms + 1000
	}
	return fmt.Sprintf(
		`"user":"person%d","type":"","message":%q,"props":{},"create_at":%d,"edit_at":%d,"flagged_by":[],"reactions":[%s],"is_pinned":false`,
		random.IntN(userCount), text, ms, editedMs, reaction)
}
