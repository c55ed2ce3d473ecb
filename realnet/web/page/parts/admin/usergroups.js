// The User groups section. The dialogs for viewing and editing a group are in parts/directory.

/** @import { Section } from './admin.js' */
import { button, el } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { showFromDirectory } from '../../chat/people.js';
import { allUserGroups, readUserGroups } from '../../chat/usergroups.js';
import { row, searchList } from './elements.js';

/** @returns {Section} */
export function userGroupsSection() {
  const { content, update } = searchList({
    label: 'Search by name or member',
    async page() {
      await readUserGroups(askNow);
      return { items: allUserGroups() };
    },
    words: (group) => [group.name, ...group.members.map((member) => member.name)],
    summary: (all) => count(all.length, 'user group'),
    render: ({ id, name, members, description }) =>
      row(`admin-usergroup-${id}`, () => showFromDirectory('User group', (loaded) => loaded.showUserGroup(id)), {
        title: `@${name}`,
        text: [count(members.length, 'member'), description && [' · ', el('bdi', description)]],
      }),
  });
  const create = () => showFromDirectory('Create a user group', (loaded) => loaded.editUserGroup());
  return {
    content: [
      el('p.hint', 'User groups let you mention several people with one name, such as @oncall.'),
      el('div.buttons', button('Create a user group', create, '.primary')),
      content,
    ],
    update,
  };
}
