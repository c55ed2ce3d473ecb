package slacktest

import (
	"bytes"
	"encoding/json"
	"errors"
	"image"
	"image/color"
	"image/png"
	"maps"
	"strings"
)

func person(id, name, realName string, more object) object {
	p := object{"id": id, "team_id": "T0EXAMPLE", "name": name, "real_name": realName,
		"profile": object{"real_name": realName, "display_name": name, "email": strings.ToLower(id) + "@example.org"}}
	maps.Copy(p, more)
	return p
}

func channel(id, name string, more object, members ...string) object {
	c := object{"id": id, "name": name, "created": firstDay.Unix(), "creator": members[0], "members": members}
	maps.Copy(c, more)
	return c
}

// writeLists writes users.json and the conversation lists.
func (w *writer) writeLists() {
	w.addJSON("users.json", append([]object{
		person("UADA", "ada", "Ada", object{"is_admin": true}),
		person("UBOB", "bob", "Bob", nil),
		person("UZOE", "zoë müller", "Zoë Müller", nil),
		person("USCORE", "_cy", "Cy", nil),
		person("UOTHERBOB", "Bob", "Another Bob", nil),
		person("USYSTEM", "system", "Sys", nil),
		person("UGUEST", "gil", "Gil", object{"is_restricted": true}),
		person("UDEPLOY", "deploy", "Deploy", object{"is_bot": true, "profile": object{"bot_id": "BDEPLOY"}}),
		{"id": "UGONE", "name": "dan", "deleted": true},
	}, ordinaryPeople()...))
	topic := func(text string) object { return object{"value": text, "creator": "UADA", "last_set": 1} }
	w.addJSON("channels.json", append([]object{
		channel("CGENERAL", "general", object{"is_general": true, "topic": topic("Everybody"),
			"pins": []object{{"id": ts(0, 30), "type": "C", "user": "UBOB"}}},
			"UADA", "UBOB", "UZOE", "USCORE", "UOTHERBOB", "USYSTEM", "UGONE"),
		channel("CALERTS", "alerts", object{"created": "1614585600", "purpose": topic("What the machines say")},
			"UBOB", "UADA", "UDEPLOY"),
		channel("CCAFE", "caf\u00e9", object{"topic": topic(strings.Repeat("A very long topic. ", 40))},
			"UZOE", "UGUEST"),
		channel("CSCORE", "_drafts", nil, "UADA"),
		channel("CRESERVED", "parley", nil, "UADA"),
		channel("COLD", "launch", object{"is_archived": true}, "UGONE", "UADA"),
		channel("CEMPTY", "no-folder", nil, "UADA"),
	}, ordinaryChannels()...))
	w.addJSON("groups.json",
		[]object{channel("GBOARD", "board", nil, "UADA", "UZOE"), channel("GALERTS", "Alerts", nil, "UADA")})
	w.addJSON("mpims.json", []object{
		channel("GTHREE", "mpdm-ada--bob--zoe-1", nil, "UADA", "UBOB", "UZOE"),
		channel("GWITHGONE", "mpdm-ada--bob--dan-1", nil, "UADA", "UBOB", "UGONE"),
	})
	w.addJSON("dms.json", []object{
		{"id": "DADABOB", "members": []string{"UADA", "UBOB"}},
		{"id": "DADAGONE", "members": []string{"UADA", "UGONE"}},
		{"id": "DSELF", "members": []string{"UADA", "UADA"}}, {"id": "DSILENT", "members": []string{"UBOB", "UZOE"}},
	})
}

// record returns a message at the given second of the first day. The fields in more are added, and may override its ts.
func record(second int, user, text string, more ...object) object {
	r := object{"type": "message", "ts": ts(0, second), "text": text}
	if user != "" {
		r["user"] = user
	}
	for _, m := range more {
		maps.Copy(r, m)
	}
	return r
}

func subtype(name string) object { return object{"subtype": name} }

func inThread(root int) object { return object{"thread_ts": ts(0, root)} }

func linkedFile(id, name string) object {
	link := "https://files.slack.com/files-pri/T0EXAMPLE-" + id + "/" + name + "?t=" + FileToken
	return object{"id": id, "name": name, "title": name, "mode": "hosted", "url_private": link,
		"url_private_download": link}
}

func files(list ...object) object { return object{"files": list} }

// writeDay writes a day file. others is the number of its records that aren't messages.
func (w *writer) writeDay(folder string, day, others int, records ...object) {
	w.addJSON(dayFile(folder, day), records)
	w.counts.Records += len(records)
	w.counts.Messages += len(records) - others
}

func (w *writer) writeOddities() {
	w.writeGeneral()
	w.writeBotMessages()
	w.writeDay("cafe\u0301", 0, 0, // NFD, whereas the channel's name is NFC
		record(10, "UZOE", "Grüße, 世界 :coffee:"),
		record(20, "UGUEST", strings.Repeat("This goes on and on. ", 1500)+"The end."))
	w.writeDay("_drafts", 0, 0, record(10, "USCORE", "A draft"))
	w.writeDay("parley", 0, 0, record(10, "USYSTEM", "A reserved name"))
	w.writeDay("launch", 0, 1, record(10, "UGONE", "We launch on Monday"),
		record(20, "UADA", "archived the channel", subtype("channel_archive")))
	w.writeDay("board", 0, 0, record(10, "UADA", "The budget is secret"))
	w.writeDay("Alerts", 0, 0, record(10, "UADA", "A name that differs only in its case"))
	w.writeDay("mpdm-ada--bob--zoe-1", 0, 0, record(10, "UZOE", "Lunch?"), record(20, "UBOB", "Yes"))
	w.writeDay("mpdm-ada--bob--dan-1", 0, 0, record(10, "UGONE", "I am leaving"))
	w.writeDay("DADAGONE", 0, 0, record(10, "UGONE", "Goodbye"))
	w.writeDay("DSELF", 0, 0, record(10, "UADA", "A note to myself"))

	direct, err := json.MarshalIndent([]object{record(10, "UADA", "Just between us"),
		record(20, "UBOB", "Of course", inThread(10))}, "", "\t")
	w.err = errors.Join(w.err, err)
	w.addFile(topFolder+dayFile("DADABOB", 0),
		append([]byte("\ufeff"), bytes.ReplaceAll(direct, []byte("\n"), []byte("\r\n"))...))
	w.counts.Records += 2
	w.counts.Messages += 2

	w.addFile("__MACOSX/"+topFolder+"general/._2021-03-01.json", []byte{0, 5, 22, 7})
	w.addJSON("general/canvas_in_the_conversation.json", object{"not": "a day"})
	w.addJSON(dayFile("not-listed", 0), []object{record(10, "UADA", "In no listed conversation")})
}

func (w *writer) writeGeneral() {
	reactions := object{"reactions": []object{
		{"name": "clap::skin-tone-2", "users": []string{"UBOB", "UGONE"}, "count": 2},
		{"name": "+1", "users": []string{"UZOE"}, "count": 1},
		{"name": "partyparrot", "users": []string{"UBOB"}, "count": 1},
	}}
	w.writeDay("general", 0, 5,
		record(40, "UBOB",
			"Thanks! See <#CALERTS|alerts>, <https://example.org/plan?a=1&amp;b=2|the plan>, or <mailto:ops@example.org|ops@example.org>",
			object{"attachments": []object{{"from_url": "https://example.org/plan",
				"original_url": "https://example.org/plan", "title": "A link preview"}}}),
		record(10, "UBOB", "<@UBOB> has joined the channel", subtype("channel_join")),
		record(20, "UADA", "set the channel topic: Everybody", subtype("channel_topic")),
		record(30, "UADA",
			"<!here> Welcome, <@UBOB> and <!subteam^S1|@ops>! *Read this* by <!date^1614585600^{date}|March 1st>",
			reactions, inThread(30),
			object{"pinned_to": []string{"CGENERAL"}}),
		record(35, "UBOB", "pinned a message to this channel.", subtype("pinned_item")),
		record(50, "UZOE", "`a &lt; b &amp;&amp; b &gt; c`, and &amp;lt; is written so",
			object{"edited": object{"user": "UZOE", "ts": ts(0, 55)}}),
		record(55, "", "", subtype("message_changed"),
			object{"message": record(50, "UZOE", "`a &lt; b &amp;&amp; b &gt; c`, and &amp;lt; is written so")}),
		record(56, "", "", subtype("message_deleted"), object{"deleted_ts": ts(0, 45)}),
		record(60, "UGONE", "waves", subtype("me_message")),
		record(70, "UUNKNOWN", "I am in no list of people"),
		record(80, "", "Nobody wrote this"),
		record(90, "UOTHERBOB", "A kind of message that is new", subtype("something_new")),
		record(100, "USLACKBOT", "This message was deleted.", subtype("tombstone"), inThread(100)),
		record(110, "UADA", "The answer outlives the question", inThread(100)),
		record(120, "UADA", "The first message of this thread is missing", inThread(115)),
		record(130, "UADA", "Our new colours", subtype("file_share"), files(linkedFile("FPICTURE", "colours.png"))),
		record(140, "UBOB", "", files(linkedFile("FNOTES", "notes.txt"), linkedFile("FREMOTE", "slides.pdf"))),
		record(150, "UZOE", "Some files are not there",
			files(object{"id": "FGONE", "mode": "tombstone"}, object{"id": "FOLD", "mode": "hidden_by_limit"},
				object{"id": "FEXTERNAL", "name": "Roadmap", "mode": "external", "is_external": true,
					"url_private": "https://docs.example.org/roadmap"})),
		record(160, "", "<@UBOB> commented on a file: Nice",
			subtype("file_comment"), object{"comment": object{"user": "UBOB", "comment": "Nice"}}),
		record(170, "", "An old kind of upload",
			subtype("file_share"), object{"file": object{"id": "FLEGACY", "name": "old.txt", "user": "UZOE"}}))
	w.writeDay("general", 1, 0,
		record(0, "UBOB", "A reply on the next day", inThread(30), object{"ts": ts(1, 10)}),
		record(0, "UZOE", "A reply for everybody", inThread(30), subtype("thread_broadcast"), object{"ts": ts(1, 20)}))
	w.addFile(topFolder+"__uploads/FPICTURE/colours.png", w.picture())
	w.addFile(topFolder+"general/attachments/FNOTES-notes.txt", []byte("Notes of the meeting\n"))
}

func (w *writer) writeBotMessages() {
	github := object{"subtype": "bot_message", "bot_id": "BGITHUB", "username": "GitHub"}
	w.writeDay("alerts", 0, 0,
		record(10, "", "", github, inThread(10), object{"attachments": []object{{
			"pretext": "Build failed", "title": "main: 2 tests", "title_link": "https://ci.example.org/7",
			"text":   "TestLogin timed out",
			"fields": []object{{"title": "Branch", "value": "main", "short": true}},
		}}}),
		record(20, "UADA", "I am on it", inThread(10)),
		record(30, "UDEPLOY", "", object{"bot_id": "BDEPLOY", "blocks": []object{
			{"type": "header", "text": object{"type": "plain_text", "text": "Deployed"}},
			{"type": "section", "text": object{"type": "mrkdwn", "text": "*v1.2* is live"}},
		}}))
}

func (w *writer) picture() []byte {
	picture := image.NewRGBA(image.Rect(0, 0, 240, 120))
	for i := range 240 * 120 {
		picture.Set(i%240, i/240, color.RGBA{uint8(i % 240), uint8(60 + i/240), 200, 255})
	}
	var data bytes.Buffer
	w.err = errors.Join(w.err, png.Encode(&data, picture))
	return data.Bytes()
}
