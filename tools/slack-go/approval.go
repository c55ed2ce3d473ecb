package main

import (
	"log"

	"github.com/slack-go/slack"
	"github.com/slack-go/slack/socketmode"
)

// runApprovalBot is an ordinary slack-go bot that asks for approval when someone types /deploy. It never returns.
func runApprovalBot(api *slack.Client) {
	handler := socketmode.NewSocketmodeHandler(socketmode.New(api))
	handler.Handle(socketmode.EventTypeErrorBadMessage, func(e *socketmode.Event, _ *socketmode.Client) {
		log.Panic(e.Data)
	})
	handler.HandleSlashCommand("/deploy", ask)
	handler.HandleInteractionBlockAction("approve", approve)
	log.Fatal(handler.RunEventLoop())
}

func ask(e *socketmode.Event, socket *socketmode.Client) {
	command := e.Data.(slack.SlashCommand)
	label := slack.NewTextBlockObject(slack.PlainTextType, "Approve", false, false)
	question := slack.NewTextBlockObject(slack.MarkdownType, "Deploy *"+command.Text+"*?", false, false)
	err := socket.Ack(*e.Request, map[string]any{"response_type": slack.ResponseTypeInChannel, "blocks": []slack.Block{
		slack.NewSectionBlock(question, nil, nil),
		slack.NewActionBlock("", slack.NewButtonBlockElement("approve", command.Text, label).WithStyle(slack.StylePrimary)),
	}})
	want(err == nil, err)
}

func approve(e *socketmode.Event, socket *socketmode.Client) {
	click := e.Data.(slack.InteractionCallback)
	err := socket.Ack(*e.Request)
	want(err == nil, err)
	version := click.ActionCallback.BlockActions[0].Value
	log.Print("deploying ", version)
	verdict := slack.NewTextBlockObject(slack.MarkdownType, "Approved by <@"+click.User.ID+">", false, false)
	_, _, err = socket.PostMessage(click.Channel.ID, slack.MsgOptionReplaceOriginal(click.ResponseURL),
		slack.MsgOptionBlocks(click.Message.Blocks.BlockSet[0], slack.NewContextBlock("", verdict)))
	want(err == nil, err)
}
