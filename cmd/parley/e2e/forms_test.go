package e2e

import (
	"context"
	"crypto/sha256"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/formbot"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// startFormBot restarts the server with a web address, and connects formbot to it as the bot pager.
func (s *servers) startFormBot(t testing.TB) (*formbot.Bot, error) {
	site, err := web.New(web.Config{})
	if err != nil {
		return nil, err
	}
	s.stop()
	node := s.nodes[0]
	node.web = site.Serve
	if err := s.start(); err != nil {
		return nil, err
	}
	var page string
	realnettest.Until(t, "the web app", func() bool {
		status, _ := trust.ClusterKeys{}.AskStatus(t.Context(), node.listen)
		page = status.GetPage()
		return page != ""
	})
	token := strings.Repeat("p", 32)
	for _, cmd := range []chat.Command{
		chat.CreateBot{Name: "pager", Hash: sha256.Sum256([]byte(token))},
		chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/incident", Bot: "pager"}},
	} {
		if _, err := operator.Operate(context.Background(), node.home, cmd); err != nil {
			return nil, err
		}
	}
	return formbot.Start(t, page, token), nil
}
