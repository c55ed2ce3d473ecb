package mcp

// This file adapts results and errors to their reader. A host may print them in a terminal, so they are escaped like
// the output of --json, and an agent can only call tools, so hints name tools instead of commands.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// escapingWriter escapes the protocol's messages. The SDK writes one complete message at a time.
type escapingWriter struct{ out io.Writer }

func (w escapingWriter) Write(message []byte) (int, error) {
	return len(message), render.PrintJSON(w.out, json.RawMessage(message))
}

func (escapingWriter) Close() error { return nil }

// escapeResults escapes the text of a tool's result, which is JSON within the message's JSON unless it is an error.
func escapeResults(next sdk.MethodHandler) sdk.MethodHandler {
	return func(ctx context.Context, method string, request sdk.Request) (sdk.Result, error) {
		result, err := next(ctx, method, request)
		if called, ok := result.(*sdk.CallToolResult); ok && called != nil {
			for _, content := range called.Content {
				if text, ok := content.(*sdk.TextContent); ok && called.IsError {
					text.Text = safe.Text(text.Text)
				} else if ok {
					text.Text = escapeJSON([]byte(text.Text))
				}
			}
		}
		return result, err
	}
}

func escapeJSON(encoded json.RawMessage) string {
	var escaped strings.Builder
	_ = render.PrintJSON(&escaped, encoded) // it was just encoded
	return strings.TrimSuffix(escaped.String(), "\n")
}

// encodedSize returns the number of bytes that a value takes in a result.
func encodedSize(value any) int {
	encoded, _ := json.Marshal(value) // results contain only strings, numbers and booleans
	return len(escapeJSON(encoded))
}

// toolHints replaces the hints that suggest a command.
var toolHints = map[chat.Code]string{
	chat.NoSuchUser:    "call people to see the names",
	chat.NoSuchRoom:    "call rooms to see the rooms",
	chat.NotMember:     "call rooms to see which rooms your account has joined, or ask the user to join this one",
	chat.NoSuchMessage: "call history or search to see message numbers",
	chat.NotAllowed:    "you can still call send with a thread",
	chat.TooLarge:      "split the text, and call send for each part",
	chat.BadText:       "",
}

// forAgent returns the error of a call to the named tool, including its hint.
func forAgent(err error, tool string) error {
	if err == nil {
		return nil
	}
	p := problem.From(err)
	hint := strings.ReplaceAll(p.Hint, "run the command again", "call "+tool+" again")
	if strings.Contains(hint, "parley ") {
		replacement, isKnown := toolHints[chat.Code(p.Code)]
		switch {
		case isKnown:
			hint = replacement
		case p.Exit == exit.NotApplied, p.Exit == exit.Unknown:
			hint = "call " + tool + " again later with the same arguments"
		default:
			hint = "no tool can fix this, so tell the user: " + hint
		}
	}
	if hint == "" {
		return errors.New(p.Text)
	}
	return fmt.Errorf("%s (%s)", p.Text, hint)
}
