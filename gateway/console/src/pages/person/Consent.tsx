/** What a person has agreed to, by purpose and channel, and the statements that say so. */
import type { Consents } from 'openapi';
import type { JSX } from 'preact';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { narrowest } from '../../core/schema';
import { texts } from '../../core/texts';
import { consentName, valueName } from '../../core/words';
import { Badge } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import type { CardProps } from './adjust/AdjustDialog';
import { IdentityName } from './identity';
import { Some } from './parts';
import { byText } from './words';

const STAFF_PROOF = /^(\S+)(?: ([A-Za-z][\w-]*))?$/;

const t = texts({
  title: ['Consent', '授权同意'],
  given: ['Given', '已同意'],
  withdrawn: ['Withdrawn', '已撤回'],
  silent: ['Not stated', '未表态'],
  history: ['History', '授权记录'],
  rule: ['Only a later, dated yes lifts a no.', '撤回后，只有注明时间且时间更晚的同意才能恢复授权。'],
  yes: ['Yes', '同意'],
  no: ['No', '撤回'],
  undated: ['undated', '未注明时间'],
  received: [(time: string) => `received ${time}`, (time: string) => `接收于 ${time}`],
  again: [(time: string) => `again ${time}`, (time: string) => `最近一次 ${time}`],
  proof: [(proof: string) => `Proof: ${proof}`, (proof: string) => `凭证：${proof}`],
});

function State({ holds }: { holds?: boolean | null }): JSX.Element {
  if (holds) return <Badge tone="good">{t.given}</Badge>;
  return holds === false ? <Badge tone="bad">{t.withdrawn}</Badge> : <Badge>{t.silent}</Badge>;
}

function Statement({ statement }: { statement: Consents['statements'][number] }): JSX.Element {
  const { name, given, at, received, last_received: last, source, identity, proof } = statement;
  // Staff record a statement as it is made, and its proof is their name and the ticket.
  const [, operator, ticket] = (['desk', 'enrol'].includes(source ?? '') && STAFF_PROOF.exec(proof ?? '')) || [];
  const time = at ?? (operator && !given ? last : null);
  const channel = source && valueName('channel', source);
  const receipt = [channel, t.received(format.time(received)), last > received && t.again(format.time(last))];
  return (
    <li>
      <div class="row">
        <Badge tone={given ? 'good' : 'bad'}>{given ? t.yes : t.no}</Badge>
        <span class="grow">{consentName(name)}</span>
        <span class="person-day">{time === null ? t.undated : format.time(time)}</span>
      </div>
      {identity && <IdentityName identity={{ id: identity }} />}
      {proof && <div>{operator ? byText(operator, ticket) : t.proof(proof)}</div>}
      <div class="muted small">{receipt.filter(Boolean).join(' · ')}</div>
    </li>
  );
}

function History({ statements }: Pick<Consents, 'statements'>): JSX.Element {
  return (
    <details class="person-consents">
      <summary>{t.history}</summary>
      <p class="muted small">{t.rule}</p>
      <Some items={statements} first={5}>
        {(some) => (
          <ul>
            {some.map((statement, i) => (
              <Statement key={i} statement={statement} />
            ))}
          </ul>
        )}
      </Some>
    </details>
  );
}

export function Consent({ oneId, person }: CardProps): JSX.Element {
  const load = useLoad((signal) => get<Consents>(`/v1/profiles/${oneId}/consent`, signal), [person], { keep: true });
  return (
    <Card title={t.title}>
      <Loaded load={load}>
        {(answer) => (
          <div class="stack tight">
            {narrowest(Object.keys(answer.consents)).map((name) => (
              <div key={name} class="row">
                <span class="grow">{consentName(name)}</span>
                <State holds={answer.consents[name]} />
              </div>
            ))}
            {answer.statements.length > 0 && <History statements={answer.statements} />}
          </div>
        )}
      </Loaded>
    </Card>
  );
}
