import { expect, test } from "vitest";
import { secretsIn } from "../../src/scheduler/secret-detection.ts";

test.each([
  ["DATABASE_URL", "http://host/live-key-7c41", "live-key-7c41"],
  ["DATABASE_URL", "postgres://shop:a%2Fb@db.example.com/shop", "a/b"],
  ["CACHE", "redis://cache.example.com:6379", "redis://cache.example.com:6379"],
  ["CONNECTION", "Server=sql.example.com;User=shop;Password=hunter2", "hunter2"],
  ["NOTIFY", "https://hooks.example.com/T0A1B2C3/send", "T0A1B2C3"],
  ["SMTP_PASSWORD", "sesame", "sesame"],
  ["SMTP_PASSWORD", "$Ecret%1", "$Ecret%1"],
  ["SECRET_KEY_BASE", "plain words", "plain words"],
  ["STRIPE", "sk_live_4eC39HqLyjWDarjtT1", "sk_live_4eC39HqLyjWDarjtT1"],
  ["LICENSE", "123e4567-e89b-12d3-a456-426614174abc", "123e4567-e89b-12d3-a456-426614174abc"],
])("%s=%s has a secret", (name, value, secret) => {
  expect(new Set(secretsIn(name, value))).toEqual(new Set([secret]));
});

test.each(
  `LOG_LEVEL=info PORT=8000 NODE_ENV=production AWS_REGION=eu-west-1 LANG=en_US.UTF-8 TZ=America/Argentina/Cordoba
  REDIS_URL=redis://redis:6379/0 DOCS=https://docs.example.com/v2/guide MAIL=help@example.com SMTP_HOST=smtp.example.com
  TOKEN_TTL=3600 USE_AUTH=true PASSWORD_MIN_LENGTH=12 DB_PASSWORD_FILE=/run/secrets/db SSL_KEY=/etc/ssl/site.key API_KEY=
  COLLATION=utf8mb4_unicode_ci JAVA_OPTS=-XX:MaxRAMPercentage=75 GIT_SHA=3f786850e387550fdab836ed7e6dc881de23001b
  POSTGRES_HOST_AUTH_METHOD=scram-sha-256 KEYCLOAK_URL=http://keycloak:8080 MODEL=small-4o-2024-08-06`.split(
    /\s+/,
  ),
)("%s is a plain setting", (assignment) => {
  const [name, ...value] = assignment.split("=");
  expect(secretsIn(name, value.join("="))).toEqual([]);
});
