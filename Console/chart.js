import {fill, h} from './dom.js';

const [WIDTH, HEIGHT, POINTS] = [300, 72, 60];

/** @param {string} tag @param {Record<string, string>} attributes */
function svg(tag, attributes) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

/** A line chart of the latest samples. Its figures are text too, so the picture is hidden from screen readers. */
export class Chart {
  /** @param {string} title @param {(value: number) => string} format @param {Record<string, string>} labels by series */
  constructor(title, format, labels) {
    this.title = title;
    this.format = format;
    this.labels = labels;
    /** @type {(Record<string, number> | null)[]} */
    this.samples = [];
    this.element = h('section', {class: 'card chart'});
    this.draw();
  }

  /** @param {Record<string, number> | null} sample by series; null leaves a gap */
  add(sample) {
    this.samples = [...this.samples.slice(1 - POINTS), sample];
    this.draw();
  }

  draw() {
    const series = Object.keys(this.labels);
    const latest = this.samples[this.samples.length - 1];
    const top = Math.max(0, ...this.samples.flatMap(sample => Object.values(sample || {})));
    const picture = svg('svg', {viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true'});
    for (const name of series) {
      const steps = this.samples.map((sample, index) => {
        if (!sample) return '';
        const x = WIDTH * (1 - (this.samples.length - 1 - index) / Math.max(10, this.samples.length - 1));
        const y = HEIGHT - 2 - (HEIGHT - 6) * (sample[name] || 0) / (top || 1);
        return `${this.samples[index - 1] ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}h0`;
      });
      picture.append(svg('path', {class: name, d: steps.join('')}));
    }
    fill(this.element, h('h2', {}, this.title),
      h('div', {class: 'figure'}, latest ? this.format(series.reduce((sum, name) => sum + (latest[name] || 0), 0)) : '–',
        h('small', {}, top > 0 && `scale ${this.format(top)}`)),
      picture,
      h('ul', {class: 'legend'}, series.map(name => h('li', {class: name}, this.labels[name],
        series.length > 1 && latest && ` ${this.format(latest[name] || 0)}`))));
  }
}
