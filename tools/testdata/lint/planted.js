// .ci/lint-js fails unless Prettier, ESLint and tsc find these faults.
import { ask } from '../../../realnet/web/page/net/connection.js';

const unused=1; // for Prettier and ESLint

const { thread } = await ask({ history: { conversaton: 1 } }); // for tsc: a misspelt field that is sent
console.log(thread.messages[0].replyto); // and one that is received
