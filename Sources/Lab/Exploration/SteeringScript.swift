/// What takes the choices of whoever steers, and asks the checker.
enum SteeringScript {
    static let text = #"""
        let steered = JSON.parse($('steered').textContent);
        const model = steered.name;
        const known = new Map(), foreseen = new Map();
        let turns = 0;
        isOver = false;

        const button = (text, act) => {
          const made = document.createElement('button');
          made.textContent = text;
          made.addEventListener('click', act);
          return made;
        };
        const query = steps => {
          const words = new URLSearchParams(location.search);
          words.delete('steps');
          words.delete('event');
          if (steps.length) words.set('steps', steps.join('.'));
          return words.toString();
        };
        async function ask(what, steps, signal) {
          const answer = await fetch(`/${what}/${model}.json?${query(steps)}`, { signal });
          if (!answer.ok) throw new Error(await answer.text());
          return answer.json();
        }
        // The steps up to the current event: who goes back in time and chooses anew leaves the rest.
        const stepsAt = index => steered.steps.slice(0, steered.taken[index]);

        async function at(steps) {
          const key = steps.join('.');
          if (!known.has(key)) known.set(key, await ask('steer', steps));
          return known.get(key);
        }

        async function goTo(steps) {
          const turn = ++turns;
          try {
            let found = await at(steps);
            // What follows of itself is no choice, unless something may go wrong in between.
            while (!$('faults').checked && found.choices.some(choice => choice.nature === 'consequence')) {
              const next = found.choices.find(choice => choice.nature === 'consequence');
              found = await at([...found.steps, next.number]);
            }
            if (turn !== turns) return;
            steered = found;
            history.replaceState(null, '', `${location.pathname}?${query(steered.steps)}`);
            $('command').firstChild.textContent = steered.run.command;
            const verdict = document.querySelector('.verdict');
            verdict.textContent = steered.run.notes.verdict || '';
            verdict.classList.toggle('wrong', steered.run.isKept === false);
            take(steered.run);
            colour();
            legend();
            go(run.events.length - 1);
          } catch (error) {
            $('sentence').textContent = error.message;
          }
        }

        async function showChoices() {
          const steps = stepsAt(current), turn = turns;
          const found = await at(steps);
          if (turn !== turns || steps.length !== stepsAt(current).length) return;
          const open = found.choices.filter(choice => choice.nature !== 'fault' || $('faults').checked);
          const focused = document.activeElement && $('choices').contains(document.activeElement);
          $('choices').replaceChildren(...open.map((choice, index) => {
            const item = document.createElement('li'), made = button('', () => goTo([...steps, choice.number]));
            made.className = choice.nature;
            if (index < 9) {
              const key = document.createElement('kbd');
              key.textContent = index + 1;
              made.append(key);
            }
            made.append(choice.sentence);
            const effects = document.createElement('small');
            effects.textContent = choice.changes.join('\n');
            item.append(made, effects);
            return item;
          }));
          if (!open.length) $('choices').textContent = 'Nothing: it is over.';
          if (focused) $('choices').querySelector('button')?.focus();
          $('undo').disabled = !steps.length;
          $('draw').disabled = !open.length;
          $('save').href = `/steer/${model}?${query(steps)}&format=html`;
          $('save').download = `${model}.html`;
        }

        // A number that depends on the seed and the steps alone, so that a seed is always the same run.
        function drawn(seed, steps, count) {
          let state = (seed + 0x9E3779B9 * (steps + 1)) | 0;
          state = Math.imul(state ^ (state >>> 16), 0x85EBCA6B);
          state = Math.imul(state ^ (state >>> 13), 0xC2B2AE35);
          return ((state ^ (state >>> 16)) >>> 0) % count;
        }

        const names = prospects => prospects.map(prospect => prospect.name).join(', ');
        function ends(prospects) {
          const all = (prospects || []).filter(prospect => prospect.kind === 'outcome');
          const possible = all.filter(end => end.outlook === 'comes');
          return { all, possible, come: possible.filter(end => !end.steps.length) };
        }
        // What a configuration is settled on: open where two ends can come about and none has. An end beside
        // one that has come about is no open decision but a broken one, and the first two ends alone have a
        // colour.
        function valence(prospects) {
          const { all, possible, come } = ends(prospects.outcomes);
          if (possible.length > 1) return come.length ? null : 'open';
          if (!possible.length || all.some(end => end.outlook === 'unknown')) return null;
          return ['zero', 'one'][all.indexOf(possible[0])] || null;
        }
        function colour() {
          run.events.forEach((event, index) => {
            const prospects = foreseen.get(stepsAt(index).join('.'));
            event.outlook = prospects ? valence(prospects) : null;
            if (!event.outlook) return;
            const [zero, one] = ends(prospects.outcomes).all.map(end => `settled on: ${end.name}`);
            outlooks = { open: 'open: more than one outcome is possible', zero, one };
          });
          // What is open now has been open all along.
          const last = run.events.findLastIndex(event => event.outlook === 'open');
          run.events.slice(0, Math.max(0, last)).forEach(event => { event.outlook ||= 'open'; });
        }

        // Of the current event only: what is not wanted any more the checker gives up.
        let search = new AbortController();
        async function look() {
          search.abort();
          search = new AbortController();
          const steps = stepsAt(current), key = steps.join('.'), found = foreseen.get(key) || {}, signal = search.signal;
          foreseen.set(key, found);
          showProspects();
          for (const what of ['outcomes', 'promises']) {
            if (found[what]) continue;
            found[what] = await ask(what, steps, signal);
            if (signal.aborted) return;
            colour();
            legend();
            draw();
            tell();
            showProspects();
          }
        }

        function showProspects() {
          const steps = stepsAt(current), { outcomes, promises } = foreseen.get(steps.join('.')) || {}, lines = [];
          const line = (text, kind, way) => {
            const made = document.createElement('p');
            made.className = kind;
            made.textContent = text;
            if (way && way.length) made.append(' ', button(`show how: ${way.length} steps`, () => goTo([...steps, ...way])));
            lines.push(made);
          };
          const settled = valence({ outcomes });
          const { come, possible } = ends(outcomes);
          if (come.length > 1) line(`More than one outcome has come about: ${names(come)}.`, 'wrong');
          else if (come.length && possible.length > 1) {
            line(`One outcome has come about, and yet another can: ${names(possible.filter(end => end !== come[0]))}.`, 'wrong');
          } else if (settled === 'open') line('Open: it can still end in more than one way.', 'open');
          (outcomes || []).forEach(({ name, kind, outlook, steps: way }) => {
            if (outlook === 'unknown') line(`${name}: more states than were looked at`, '');
            else if (outlook === 'cannot') line(`${name}: cannot come about any more`, '');
            else line(way.length ? `${name}: can come about` : `${name}: so it is`,
              kind === 'outcome' && settled !== 'open' && settled || '', way);
          });
          (promises || []).forEach(({ name, outlook, steps: way }) => {
            if (outlook === 'unknown') line(`${name}: not broken in any state that was looked at`, '');
            else if (outlook === 'cannot') line(`${name}: kept from here on, whatever happens`, '');
            else line(way.length ? `${name}: can be broken` : `${name}: broken`, 'wrong', way);
          });
          if (!outcomes || !promises) line('The checker is looking …', '');
          $('prospects').replaceChildren(...lines);
        }

        const complain = error => { if (error.name !== 'AbortError') $('prospects').textContent = error.message; };
        onMove = () => {
          showChoices().catch(complain);
          look().catch(complain);
        };
        const undo = () => { if (stepsAt(current).length) goTo(stepsAt(current - 1)); };
        const drawOne = () => {
          const open = $('choices').querySelectorAll('button');
          if (open.length) open[drawn(+$('seed').value, stepsAt(current).length, open.length)].click();
        };
        $('undo').addEventListener('click', undo);
        $('draw').addEventListener('click', drawOne);
        $('faults').addEventListener('change', () => showChoices().catch(complain));
        $('share').addEventListener('click', () => {
          navigator.clipboard.writeText(location.href).then(() => { $('sentence').textContent = 'The link is copied.'; });
        });
        document.addEventListener('keydown', event => {
          if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches('#seed, select')) return;
          const chosen = $('choices').querySelectorAll('button')[+event.key - 1];
          if (event.key >= '1' && event.key <= '9' && chosen) chosen.click();
          else if (event.key === 'u') undo();
          else if (event.key === 'd') drawOne();
        });
        known.set(steered.steps.join('.'), steered);
        go(new URLSearchParams(location.search).has('event') ? current : run.events.length - 1);
        """#
}
