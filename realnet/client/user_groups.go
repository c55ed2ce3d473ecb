package client

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// UserGroups lists all user groups that this account sees, by name. Below feature level 10 it fails, and the error names E_OLDER_SERVER.
func (c *Client) UserGroups(ctx context.Context) (list []chat.UserGroup, err error) {
	for q := (replica.ListUserGroups{}); ; q.After = list[len(list)-1].Name {
		reply, err := c.Ask(ctx, q, false)
		if err != nil {
			return nil, err
		}
		page := reply.UserGroups
		if page == nil {
			return nil, fmt.Errorf("list the user groups: %s", reply.Code)
		}
		list = append(list, page.List...)
		if !page.More || len(page.List) == 0 {
			return list, nil
		}
	}
}
