package main

import (
	"log"

	"github.com/slack-go/slack"
	"github.com/slack-go/slack/socketmode"
)

// runIncidentBot is the manual's incident bot, written in slack-go. It never returns.
func runIncidentBot(api *slack.Client) {
	handler := socketmode.NewSocketmodeHandler(socketmode.New(api))
	handler.Handle(socketmode.EventTypeErrorBadMessage, func(e *socketmode.Event, _ *socketmode.Client) {
		log.Panic(e.Data)
	})
	handler.HandleSlashCommand("/incident", openIncidentForm)
	handler.HandleInteraction(slack.InteractionTypeViewSubmission, declareIncident)
	handler.HandleInteractionBlockAction("status", setIncidentStatus)
	log.Fatal(handler.RunEventLoop())
}

func plain(text string) *slack.TextBlockObject {
	return slack.NewTextBlockObject(slack.PlainTextType, text, false, false)
}

func openIncidentForm(e *socketmode.Event, socket *socketmode.Client) {
	command := e.Data.(slack.SlashCommand)
	err := socket.Ack(*e.Request)
	want(err == nil, err)
	view, err := socket.OpenView(command.TriggerID, slack.ModalViewRequest{
		Type: slack.VTModal, CallbackID: "incident", PrivateMetadata: command.ChannelID,
		Title: plain("Declare an incident"), Submit: plain("Declare"),
		Blocks: slack.Blocks{BlockSet: []slack.Block{
			slack.NewInputBlock("title", plain("Title"), nil, slack.NewPlainTextInputBlockElement(nil, "text")),
			slack.NewInputBlock("room", plain("Room"), nil, slack.NewOptionsSelectBlockElement(slack.OptTypeConversations, nil, "id")),
		}},
	})
	want(err == nil && view.ID != "" && view.RootViewID == view.ID, view, err)
}

func declareIncident(e *socketmode.Event, socket *socketmode.Client) {
	submission := e.Data.(slack.InteractionCallback)
	values := submission.View.State.Values
	title := values["title"]["text"].Value
	if len(title) < 5 {
		err := socket.Ack(*e.Request, slack.NewErrorsViewSubmissionResponse(map[string]string{"title": "Use at least 5 characters"}))
		want(err == nil, err)
		return
	}
	err := socket.Ack(*e.Request)
	want(err == nil, err)
	log.Print("declaring ", title)
	menu := slack.NewOptionsSelectBlockElement(slack.OptTypeStatic, plain("Status"), "status",
		slack.NewOptionBlockObject("open", plain("Open"), nil), slack.NewOptionBlockObject("resolved", plain("Resolved"), nil))
	_, _, err = socket.PostMessage(values["room"]["id"].SelectedConversation, slack.MsgOptionText(title, true),
		slack.MsgOptionBlocks(slack.NewSectionBlock(plain("Incident: "+title), nil, slack.NewAccessory(menu))))
	want(err == nil, err)
	_, err = socket.PostEphemeral(submission.View.PrivateMetadata, submission.User.ID, slack.MsgOptionText("Thanks!", false))
	want(err == nil, err)
}

func setIncidentStatus(e *socketmode.Event, socket *socketmode.Client) {
	choice := e.Data.(slack.InteractionCallback)
	err := socket.Ack(*e.Request)
	want(err == nil, err)
	status := plain("Status: " + choice.ActionCallback.BlockActions[0].SelectedOption.Value)
	_, _, _, err = socket.UpdateMessage(choice.Channel.ID, choice.Message.Timestamp,
		slack.MsgOptionBlocks(choice.Message.Blocks.BlockSet[0], slack.NewContextBlock("", status)))
	want(err == nil, err)
}
