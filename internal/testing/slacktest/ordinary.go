package slacktest

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Ordinary messages have all the fields that Slack currently writes, so their size is realistic: about 900 bytes each.
// A fifth are replies, a tenth have a reaction, and one in twenty is edited.

const (
	userCount       = 50
	channelCount    = 20
	messagesPerFile = 50 // per channel and day
)

func personID(n int) string { return fmt.Sprintf("U%09d", n) }

func ordinaryPeople() (list []object) {
	for n := range userCount {
		list = append(list, person(personID(n), fmt.Sprint("person", n), fmt.Sprint("Person ", n), nil))
	}
	return list
}

func ordinaryChannels() (list []object) {
	var members []string
	for n := range userCount {
		members = append(members, personID(n))
	}
	for n := range channelCount {
		list = append(list, channel(fmt.Sprintf("C%09d", n), fmt.Sprint("team-", n), nil, members...))
	}
	return list
}

// writeOrdinary writes n ordinary messages. If changedEvery is not 0, one message in every changedEvery day files gets
// a new edit or reaction.
func (w *writer) writeOrdinary(n, changedEvery int) {
	w.counts.Records += n
	w.counts.Messages += n
	random := rand.New(rand.NewPCG(4, 1))
	words := rand.NewZipf(random, 1.1, 3, 50_000)
	var data []byte
	for file := 0; n > 0; file, n = file+1, n-messagesPerFile {
		data = append(data[:0], '[')
		for i := range min(n, messagesPerFile) {
			changed := changedEvery > 0 && i == 7 && file/channelCount%changedEvery == 0
			data = append(appendOrdinary(data, random, words, file/channelCount, i, changed && file%2 == 0,
				changed && file%2 == 1), ',')
		}
		data[len(data)-1] = ']'
		w.addFile(topFolder+dayFile(fmt.Sprint("team-", file%channelCount), file/channelCount), data)
	}
}

// appendOrdinary appends message i of a day to b. The first five messages of a day can receive replies, on that day and
// the next.
func appendOrdinary(b []byte, random *rand.Rand, words *rand.Zipf, day, i int, newEdit, newReaction bool) []byte {
	const (
		roots = 5
		apart = 600
	)
	author := random.IntN(userCount)
	text := sentence(random, words)
	edited := i*apart + 1
	if newEdit {
		text = text + " after all"
		edited++
	}
	b = fmt.Appendf(b, ordinaryRecord, personID(author), ts(day, i*apart), random.Uint64(),
		random.Uint64(), text, author)
	if i >= roots && random.IntN(9) < 2 {
		b = fmt.Appendf(b, ",\n        \"thread_ts\": %q", ts(max(day-random.IntN(2), 0), random.IntN(roots)*apart))
	}
	if random.IntN(10) == 0 {
		b = fmt.Appendf(b, ",\n        \"reactions\": [{\"name\": \"+1\", \"users\": [%q], \"count\": 1}]",
			personID(random.IntN(userCount)))
	} else if newReaction {
		b = fmt.Appendf(b, `, "reactions": [{"name": "eyes", "users": [%q], "count": 1}]`, personID(author))
	}
	if random.IntN(20) == 0 || newEdit {
		b = fmt.Appendf(b, ",\n        \"edited\": {\"user\": %q, \"ts\": %q}", personID(author), ts(day, edited))
	}
	return append(b, "\n    }"...)
}

const ordinaryRecord = `
    {
        "user": %[1]q,
        "type": "message",
        "ts": %[2]q,
        "client_msg_id": "%016[3]x%016[4]x",
        "text": %[5]q,
        "team": "T0EXAMPLE",
        "user_team": "T0EXAMPLE",
        "source_team": "T0EXAMPLE",
        "user_profile": {
            "avatar_hash": "0123456789ab",
            "image_72": "https:\/\/avatars.example.org\/%[1]s_72.png",
            "real_name": "Person %[6]d",
            "display_name": "person%[6]d",
            "name": "person%[6]d",
            "is_restricted": false
        },
        "blocks": [{"type": "rich_text", "block_id": "aB3", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": %[5]q}]}]}]`

// sentence returns random words with a Zipf distribution, which gives the search index a realistic mix of common and
// rare terms.
func sentence(random *rand.Rand, words *rand.Zipf) string {
	const (
		consonants = "bdfgklmnprst"
		vowels     = "aeiou"
	)
	var text strings.Builder
	for range 4 + random.IntN(22) {
		for n := words.Uint64() + 1; n > 0; n /= 60 {
			text.WriteByte(consonants[n%12])
			text.WriteByte(vowels[n%60/12])
		}
		text.WriteByte(' ')
	}
	return strings.TrimSpace(text.String())
}
