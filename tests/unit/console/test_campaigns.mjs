// The drafts of campaigns and of their messages.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.mjs';

Object.defineProperty(globalThis, 'navigator', { value: { language: 'en' } });
Object.assign(globalThis, { document: { documentElement: { dataset: {} } }, matchMedia: () => ({}) });
const { definitionOf, draftOf, faultsOf, isName, mostBudget, mostOf, nameOf, postingOf, reasonName, session, wayTo,
  withName, withOwnMarks, withoutSuffix, withValues, distinctTitles } = await load(['core/session',
    'pages/messages/variables',
    ...['draft', 'naming', 'templates', 'tree', 'reasons'].map((name) => `pages/automations/${name}`)]);

session.set({ timezone: 'Asia/Shanghai' });
Date.now = () => Date.parse('2027-03-07T17:00:00Z');

const SCHEMA = { consents: ['service.sms', 'marketing', 'marketing.sms', 'marketing.wechat'] };
const copy = (value) => JSON.parse(JSON.stringify(value));
const campaign = (title = 'VIP day') =>
  draftOf('', { title, audience: 'segment(vips)', control: 10, steps: [{ name: 'message', send: 'hello' }] });

test('who may not read a title reads the name without its made-up suffix', () => {
  const names = [nameOf(campaign(), '0308_7de9a'), 'sale_2027_march', 'march8'];
  assert.deepEqual(names.map(withoutSuffix), ['VIP_day', 'sale_2027_march', 'march8']);
});

test('the values of a stored post return after a change of mind, and no template is sent with them', () => {
  const post = { name: 'text', post: 'crm', template: 'T1', params: { name: 'name' } };
  const draft = draftOf('', { title: 'Day', audience: '', steps: [post] });
  const stepsWith = (change) => copy(definitionOf({ ...draft, steps: [{ ...draft.steps[0], ...change }] })).steps;
  assert.deepEqual(stepsWith({ post: undefined, send: 'hello' }), [{ name: 'text', send: 'hello' }]);
  assert.deepEqual(stepsWith({ post: 'crm', send: undefined }), [post]);
});

test('a campaign has an audience and a start, and no key of an automation', () => {
  const steps = [{ name: 'gift', coupon: 'off20' }];
  assert.deepEqual(copy(definitionOf({ ...draftOf('', { title: 'Day', audience: '', steps }), control: '10' })),
    { title: 'Day', audience: 'true', at: 'now', control: 10, steps });
});

const TREE = [
  { name: 'offer', variants: { B: { share: 30, steps: [{ name: 'big', coupon: 'off30' }] }, A: { share: 70 } } },
  { name: 'bought', wait: '3d', branch: 'tag(x)', then: [{ name: 'more', coupon: 'off30' }],
    else: [{ name: 'tell', send: 'hello' }, { name: 'less', coupon: 'off30' }] },
];

test('an edit keeps branches and the order of variants, and sends a template’s name for its copy', () => {
  const saved = { title: 'A title', audience: 'tag(a)', at: '2027-03-09T10:00', control: 0, steps: TREE };
  const stored = copy(saved);
  stored.steps[1].else[0].send = { name: 'hello', channel: 'sms', text: 'Hello' };
  const draft = copy(draftOf('old', stored));
  assert.deepEqual(faultsOf(draft, [], []), []);
  assert.deepEqual(copy(definitionOf(draft)), saved);
  assert.deepEqual(Object.keys(definitionOf(draft).steps[0].variants), ['B', 'A']);
  assert.deepEqual(wayTo(draft.steps, 'less').map(({ name }) => name), ['offer', 'bought', 'tell', 'less']);
  assert.equal(mostOf(TREE, ({ coupon }) => Number(coupon === 'off30')), 1.3);
});

test('a fault within a list names its step', () => {
  const draft = draftOf('', { title: 'x', audience: '', steps: TREE });
  draft.steps[0].lanes[0].share = '40';
  Object.assign(draft.steps[1].lanes[1].steps[0], { name: 'big', send: '' });
  assert.deepEqual(faultsOf(draft, [], []), ['offer: The shares are whole numbers that add up to 100.',
    'big: This name is in use. Choose another.', 'big: Choose a template.']);
});

test('a text from a provider’s site gets its variables, in the order of their numbers', () => {
  const values = (text, draft = {}, saved = undefined) =>
    Object.entries(withValues({ ...draft, text: withOwnMarks(text) }, { name: { of: 'name' } }, saved).values);
  assert.deepEqual(values('{2} and {10} and {1}').map(([name]) => name), ['p1', 'p2', 'p10']);
  assert.deepEqual(values('{{thing1.DATA}} ${name}'), [['thing1', { of: '' }], ['name', { of: 'name' }]]);
  assert.deepEqual(values('${name} ${day}', { values: { day: { of: 'x' } } }).map(([name]) => name), ['name', 'day']);
  const saved = { text: '${b} ${a} ${c}', values: { a: { of: 'x' }, b: { of: 'y' }, c: { of: 'z' }, d: { of: 'w' } } };
  assert.deepEqual(values('${b} ${a}', saved, saved).map(([name]) => name), ['a', 'b', 'd']);
});

test('an edit keeps the gifts, their budget, the days for taking them back and an unknown key', () => {
  const saved = { when: 'true', once: 'ever', from: 'now', control: 0, take_back: '7d', budget: { grants: 5 },
    later_key: 7,
    steps: [{ name: 'a', add: { points: 5 }, coupon: 'off20', grant: { level: 'gold', until: '2027-12-31' } },
      { name: 'b', grant: { card: 'plus' } }] };
  const draft = copy(draftOf('old', saved));
  assert.deepEqual(faultsOf(draft, [], draft.steps), []);
  assert.deepEqual(copy(definitionOf(draft)), saved);
  assert.equal(definitionOf({ ...draft, take_back: '' }).take_back, undefined);
  assert.equal(definitionOf({ ...draft, take_back: undefined }).take_back, '30d');
});

test('a marketer’s budget of points also keeps the coupons within her limit', () => {
  const most = (...steps) => mostBudget(draftOf('a', { steps: steps.map((step) => ({ name: 'a', ...step })) }),
    { points: 9000, coupons: 50, grants: 20 });
  assert.equal(most({ coupon: 'a' }), 50);
  assert.equal(most({ coupon: 'a', grant: { card: 'plus' } }), 20);
  assert.equal(most({ coupon: 'a', add: { points: 100 } }), 5000);
  assert.equal(most({ coupon: 'a' }, { add: { points: 100 } }), 0);
});

test('any title gives a valid name, and an automation keeps a title that is one', () => {
  assert.equal(nameOf(campaign(), '0308_abcde'), 'VIP_day_0308_abcde');
  for (const title of ['618 大促 "A"', '近九十天没有购买过奶粉的上海金卡会员', 'a-b🎁', '🎁', '𠮷'.repeat(20)]) {
    assert.ok(isName(nameOf(campaign(title), '0308_abcde')), title);
  }
  const automation = (title) => draftOf('', { title, when: 'true', steps: [] });
  assert.deepEqual([nameOf(automation('欢迎'), '1'), definitionOf(automation('欢迎')).title], ['欢迎', undefined]);
  assert.deepEqual([nameOf(automation('a b'), '1'), definitionOf(automation('a b')).title], ['a_b_1', 'a b']);
});

test('the consent follows the provider, or else is all marketing', () => {
  const mini = { name: 'sms', provider: 'wechat_subscribe' };
  assert.equal(postingOf(SCHEMA, mini).consent, 'marketing.wechat');
  assert.equal(postingOf({ consents: ['marketing'] }, mini).consent, 'marketing');
  assert.equal(postingOf({}, mini).consent, undefined);
});

test('an edit keeps the dates, the template, the order of the values and a step’s unknown key', () => {
  const params = { z: 'points', a: '"a b"', page: 'coalesce(city, "x")' };
  const saved = { when: 'true', once: 'ever', from: 'start', control: 0, starts: '2027-01-01', ends: '2027-01-02',
    steps: [{ name: 'a', post: 'ali', template: '007', params, later_key: 7 }, { name: 'b', tag: ['x'] }] };
  const draft = copy(draftOf('old', saved));
  assert.deepEqual(faultsOf(draft, [], draft.steps), []);
  assert.deepEqual(copy(definitionOf(draft)), saved);
  assert.deepEqual(Object.keys(definitionOf(draft).steps[0].params), ['z', 'a', 'page']);
});

test('a step whose numbered variables would be reordered cannot be saved', () => {
  const faults = (params) =>
    faultsOf(draftOf('old', { when: 'true', steps: [{ name: 'a', post: 'ten', template: '1', params }] }), [], []);
  assert.match(faults({ b: 'city', 1: 'points' }).join(), /numbered variables/);
  assert.deepEqual(faults({ 1: 'points' }), []);
});

test('a new campaign needs a day that is not past, and an automation days that are in order', () => {
  for (const dates of [{ at: 'T10:00' }, { at: '2027-03-07T10:00' }, { at: '2027-03-08T00:30' }, { ends: '' },
    { starts: '' }, { ends: '2027-03-07' }, { starts: '2027-03-09', ends: '2027-03-08' }]) {
    assert.equal(faultsOf({ ...campaign(), ...dates }, [], []).length, 1, JSON.stringify(dates));
  }
});

test('a campaign may start in the present minute, and an edit may keep a start that has passed', () => {
  assert.deepEqual(faultsOf({ ...campaign(), at: '2027-03-08T01:00' }, [], []), []);
  assert.deepEqual(faultsOf({ ...campaign(), at: '2027-03-01T10:00' }, [], [], '2027-03-01T10:00'), []);
});

test('only a first step that cannot be late loses its skip', () => {
  const skips = (keys, wait) => definitionOf(draftOf('', { ...keys, steps: ['a', 'b'].map((name) =>
    ({ name, wait, skip_after: '3d', tag: ['x'] })) })).steps.map((step) => step.skip_after);
  assert.deepEqual(skips({ when: 'true' }), [undefined, '3d']);
  assert.deepEqual([skips({ when: 'true' }, '1d'), skips({ audience: 'true' })].flat(), ['3d', '3d', '3d', '3d']);
});

test('a provider’s code is explained, and stays visible', () => {
  assert.equal(reasonName('cap'), 'Frequency cap reached');
  assert.equal(reasonName('43101'), 'Not subscribed, or blocked (43101)');
  assert.match(reasonName('isv.SMS_SIGNATURE_ILLEGAL'), /approved/);
  for (const [words, ...codes] of [
    [/blocked/, 'isv.Customer_refused', 'isv.BLACK_KEY_CONTROL_LIMIT', 'FailedOperation.PhoneNumberInBlacklist'],
    [/limit for this member/, '40241', '43117'],
    [/does not fit/, 'isv.UNSUPPORTED_CONTENT'],
    [/phone’s region/, 'isv.NOT_SUPPORTED_COUNTRY', 'LimitExceeded.AppCountryOrRegionInBlacklist'],
  ]) {
    for (const code of codes) assert.match(reasonName(code), words);
  }
  assert.match(reasonName('SignatureDoesNotMatch'), /key/);
  assert.match(reasonName('constructor'), /^Look up .*\(constructor\)$/);
});

test('a template’s points become one coupon, and come back', () => {
  const schema = { traits: [{ name: 'off30', coupon: {} }, { name: 'off50', coupon: {} }] };
  let change = { kind: 'add', name: 'points', value: '300' };
  const amounts = ['growth', 'off30', 'off50', 'points'].map((name) => (change = withName(change, name, schema)).value);
  assert.deepEqual(amounts, ['300', '1', '1', '300']);
});

test('campaigns with one title are told apart by their names', () => {
  const names = ['day_0308_aaaaa', 'day_0308_bbbbb', 'night_0308_ccccc', 'night_0308_ccccc'];
  assert.deepEqual(names.map(distinctTitles(names, withoutSuffix)),
    ['day (day_0308_aaaaa)', 'day (day_0308_bbbbb)', 'night', 'night']);
});
