// Serves oidc-provider on loopback for the SSO tests: serve.mjs CLIENT-ID CLIENT-SECRET REDIRECT-URI. It prints its
// issuer URL. It accepts any name and password, and POST /remove?name=NAME removes that user.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { argv } from 'node:process';
import Provider from 'oidc-provider';

const [id, secret, redirect] = argv.slice(2);
const removed = new Set();
const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const issuer = `http://127.0.0.1:${server.address().port}`;

const answer = new Provider(issuer, {
  clients: [{ client_id: id, client_secret: secret, redirect_uris: [redirect], grant_types: ['authorization_code', 'refresh_token'] }],
  claims: { email: ['email', 'email_verified'], profile: ['preferred_username'] },
  rotateRefreshToken: true,
  findAccount: (_, sub) => removed.has(sub) ? undefined : {
    accountId: sub,
    claims: () => ({ sub, preferred_username: sub, email: `${sub}@example.com`, email_verified: true }),
  },
}).on('grant.success', () => console.log('issued tokens')).callback();

server.on('request', (request, response) => {
  const url = new URL(request.url, issuer);
  if (url.pathname === '/remove') {
    removed.add(url.searchParams.get('name'));
    response.end();
    return;
  }
  // The provider's forms load a font from the Internet, which tests must not access.
  response.setHeader('Content-Security-Policy', "default-src 'self' 'unsafe-inline'");
  answer(request, response);
});
console.log(`issuer ${issuer}`);
