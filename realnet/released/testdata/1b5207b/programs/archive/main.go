// Archive reads a backup, a history and a plan without a server, and converts a post from Slack's format: archive DATA.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"

	"parley/core/chat"
	"parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/realnet/backup"
	"parley/realnet/slack"
	"parley/sim"
)

func main() {
	head := must(backup.PeekHead(open("backup.parley")))
	file := open("backup.parley")
	whole := must(backup.Read(file, file.Size()))
	fmt.Println("backup:", head.Node, head.Index, head.Digest == whole.Head.Digest, whole.Level == chat.Safeguards)

	report := crosscheck.Check(must(linearizability.Read(open("history.jsonl"))), crosscheck.Options{Budget: crosscheck.DefaultBudget})
	fmt.Println("Porcupine:", report.Verdict, len(report.Findings), report.Counts.Percent())

	plan := must(sim.ReadPlan(open("plans/played.json")))
	result := sim.Run(plan)
	fmt.Println("plan:", plan.Ops[0].Text, plan.Has(sim.Crash), result.Failure == nil, result.Stats.Acknowledged > 0)
	var page strings.Builder
	must(0, sim.WritePlayground(&page, &plan))
	fmt.Println("playground:", strings.Contains(page.String(), plan.Ops[0].Text))
	fmt.Println("load:", must(sim.ReadPlan(open("plans/load.json"))).Load.Pages)

	convert(`{"blocks":[{"type":"section","text":{"type":"plain_text","text":"tell @ada to install @acme/widgets"}}],
		"attachments":[{"title":"db1","text":"93 of 100 GB","actions":[{"type":"button","text":"Approve"}]}]}`)
	fmt.Println("mentions:", chat.Mentions("@João", "jo"), chat.Mentions("@jo, look", "jo"))
}

// convert keeps each @ of the plain text, except where it would mention ada.
func convert(payload string) {
	var content slack.Content
	must(0, json.Unmarshal([]byte(payload), &content))
	post := content.Post(slack.Names{})
	fmt.Printf("post: %q, attachments from line %d, without %q\n", post.Text, post.AttachmentsLine, post.LeftOut)
	fmt.Printf("disarmed: %q\n", chat.Disarm(post.Text, post.Literals, 1000, func(name string) bool { return name == "ada" }))
}

func open(name string) *strings.Reader {
	return strings.NewReader(string(must(os.ReadFile(os.Args[1] + "/" + name))))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}
